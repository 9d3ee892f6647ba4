/**
 * Calls `capture` with what a function returned, as early as possible: at once, unless it is a pending promise. After an `await`, other calls
 * could have run, and reused a buffer of the value.
 */
export function whenReturned<V, T>(returned: V | PromiseLike<V>, capture: (value: V) => T): T | Promise<T> {
  if (!isThenable(returned)) return capture(returned);
  const promise = Promise.resolve(returned) as Promise<V>;
  return Bun.peek.status(promise) === "fulfilled" ? capture(Bun.peek(promise) as V) : promise.then(capture);
}

export function isThenable<V>(value: V | PromiseLike<V>): value is PromiseLike<V> {
  return typeof (value as PromiseLike<V> | undefined)?.then === "function";
}
