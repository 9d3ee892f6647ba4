/** Gives a whole number from 0 on, below the given one. */
export type Random = (below: number) => number;

/** The same seed gives the same numbers. */
export function randomFrom(seed: number): Random {
  let state = seed >>> 0;
  return below => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * below);
  };
}

/** The seed of tests that differ in every run. The runner sets the variable, and prints it with each failure. */
export const SEED = Number(process.env.PLASMID_TEST_SEED ?? Date.now() % 2 ** 31);

/** The seed of a test that is the same in every run, unless PLASMID_FUZZ_SEED asks for another. */
export function fixedSeed(seed: number): number {
  return Number(process.env.PLASMID_FUZZ_SEED ?? seed);
}

/** Wraps the body of a test with a fixed seed: passes it the seed, and prints the seed if the test fails. */
export function seeded(fallback: number, body: (seed: number) => unknown): () => Promise<void> {
  return async () => {
    const seed = fixedSeed(fallback);
    try {
      await body(seed);
    } catch (error) {
      console.error(`To reproduce this failure, set PLASMID_FUZZ_SEED=${seed}`);
      throw error;
    }
  };
}
