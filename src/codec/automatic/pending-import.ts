import { importFile } from "../../runtime/process/process.ts";
import { startTimeout } from "../../runtime/time/clock.ts";

/** Limits the wait for a module, whose top-level await could in turn be waiting for the read. */
const IMPORT_TIMEOUT_MS = 30_000;

/** A decoder could not require a module. It may need an asynchronous import, as for top-level await. */
export class ImportFailure extends Error {
  constructor(
    readonly file: string,
    cause: unknown,
  ) {
    super(`${file} can't be imported: ${cause instanceof Error ? cause.message : cause}`, { cause });
  }
}

/** The files that `retryAfterImport` has imported. A read that still fails for one of them is not repeated. */
const imported = new Set<string>();

/**
 * Repeats a read that failed for a module that can only be imported asynchronously. Rejects for any other error. `limit`
 * applies the read's own timeout and signal.
 */
export async function retryAfterImport<T>(
  error: unknown,
  read: () => Promise<T>,
  limit: (importing: Promise<unknown>) => Promise<unknown> = importing => importing,
): Promise<T> {
  const failure = error instanceof Error ? error.cause : undefined;
  if (!(failure instanceof ImportFailure) || imported.has(failure.file)) throw error;
  const { promise, resolve, reject } = Promise.withResolvers<unknown>();
  const timer = startTimeout(() => reject(error), IMPORT_TIMEOUT_MS);
  importFile(failure.file).then(resolve, () => reject(error));
  await limit(promise).finally(() => timer.cancel());
  imported.add(failure.file);
  return await read();
}
