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

/** Returns the seed in PLASMID_TEST_SEED, or `fallback` if it is not set. */
export function testSeed(fallback: number): number {
  return Number(process.env.PLASMID_TEST_SEED ?? fallback);
}

/** Wraps the body of a random test: passes it the seed, and prints the seed if the test fails. */
export function seeded(fallback: number, body: (seed: number) => unknown): () => Promise<void> {
  return async () => {
    const seed = testSeed(fallback);
    try {
      await body(seed);
    } catch (error) {
      console.error(`To reproduce this failure, set PLASMID_TEST_SEED=${seed}`);
      throw error;
    }
  };
}
