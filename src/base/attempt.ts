/** Calls `work`, and returns undefined if it throws. For results that the caller can do without, whatever the reason. */
export function attempt<T>(work: () => T): T | undefined {
  try {
    return work();
  } catch {
    return undefined;
  }
}
