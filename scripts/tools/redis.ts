/**
 * Finds a Redis or Valkey server for the cluster tests: PLASMID_TEST_DIRECTORY, or one on the PATH. Returns null if
 * there is none, in which case those tests are skipped.
 */
export function directoryProgram(): string | null {
  return process.env.PLASMID_TEST_DIRECTORY ?? Bun.which("valkey-server") ?? Bun.which("redis-server");
}
