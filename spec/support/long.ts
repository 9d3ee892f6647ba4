/**
 * Expensive tests usually run with small sizes and few repetitions. The release tier sets this variable, and repeats the
 * specs that import this module. It must not decide whether a test exists, because CI runs every test.
 */
export const isLong = process.env.PLASMID_TEST_LONG !== undefined;

/** Chooses a count, size or duration: `long` for the release tier, and otherwise `short`. */
export function scaled<T>(short: T, long: T): T {
  return isLong ? long : short;
}
