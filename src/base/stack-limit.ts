/** Runs `work` with `Error.stackTraceLimit` set to `limit`. */
export function withStackLimit<T>(limit: number, work: () => T): T {
  const { stackTraceLimit } = Error;
  // `Reflect.set` does not throw if the application has frozen `Error`.
  Reflect.set(Error, "stackTraceLimit", limit);
  try {
    return work();
  } finally {
    Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  }
}
