/**
 * `verify` runs the expensive tests with few repetitions. `verify:full long` sets this variable, and repeats every spec
 * that imports this module or long-only.ts directly.
 */
export const isLong = process.env.PLASMID_TEST_LONG !== undefined;

/** Chooses a count, size or duration: `short` for `verify`, `long` for `verify:full long`. */
export function scaled<T>(short: T, long: T): T {
  return isLong ? long : short;
}
