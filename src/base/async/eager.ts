/**
 * Asynchronous work that yields a promise only when it has to wait. `yield*` calls other such work. Unlike `await`, it
 * does not suspend the caller if that work finishes without waiting.
 */
export type Eager<T> = Generator<Promise<unknown>, T, unknown>;

/** Use `yield* awaited(promise)` in place of `await promise`. */
export function* awaited<T>(promise: Promise<T>): Eager<T> {
  return (yield promise) as T;
}

/** Runs `work` synchronously up to its first wait. */
export async function runEagerly<T>(work: Eager<T>): Promise<T> {
  let step = work.next();
  while (!step.done) {
    let result: unknown;
    try {
      result = await step.value;
    } catch (error) {
      step = work.throw(error);
      continue;
    }
    step = work.next(result);
  }
  return step.value;
}
