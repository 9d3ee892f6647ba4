/**
 * Expensive tests usually run with few repetitions. `verify:full long` sets this variable, and repeats the tests that
 * use this module or long-only.ts in their own spec file: see scripts/test/scaled-tests.ts.
 */
export const isLong = process.env.PLASMID_TEST_LONG !== undefined;

/** Chooses a count, size or duration: `long` for `verify:full long`, and otherwise `short`. */
export function scaled<T>(short: T, long: T): T {
  return isLong ? long : short;
}
