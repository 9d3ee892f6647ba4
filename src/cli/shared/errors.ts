/** Invalid command line: exit code 2. */
export class UsageError extends Error {}

/** An expected failure, printed without a stack trace: exit code 1. */
export class Failure extends Error {}
