/** Random graphs in simulated pools use all slots, and no more: see simulator/properties/slots.ts. */
import { expect, test } from "bun:test";
import { scaled } from "../../support/long.ts";
import { fixedSeed, type Random, randomFrom } from "../../support/random.ts";
import type { Program } from "../simulator/scenario.ts";
import { children, compute, run, type Submission, sleep, task, times } from "../simulator/situations/build.ts";

const GRAPHS = scaled(24, 400);
const FIRST_SEED = fixedSeed(0);
const DURATIONS = [0.1, 0.1, 3, 30, 50, 120];

/** Tasks of any duration, each of which needs up to three earlier ones. */
function randomGraph(random: Random, slots: number): Submission[] {
  const reach = 1 + random(2 * slots);
  return times(2 + random(3 * slots), index => {
    const needs = times(index === 0 ? 0 : random(4), () => Math.max(0, index - 1 - random(reach)));
    const step = (random(4) === 0 ? sleep : compute)(DURATIONS[random(DURATIONS.length)]!);
    return task([step], {}, { needs: [...new Set(needs)] });
  });
}

/** Tasks that compute before and after their subtasks. */
function randomTrees(random: Random, slots: number): Submission[] {
  const work = () => compute(DURATIONS[random(DURATIONS.length)]!);
  const tree = (depth: number): Program =>
    task(depth === 0 ? [work()] : [work(), children(...times(1 + random(2), () => tree(depth - 1))), work()]);
  return times(1 + random(slots), () => tree(random(slots > 8 ? 2 : 5)));
}

test.each([
  ["graphs", randomGraph],
  ["trees of subtasks", randomTrees],
])(
  "random %s leave no slot free beside a ready task, and start no task beyond the limit",
  (_, create) => {
    for (let seed = FIRST_SEED; seed < FIRST_SEED + GRAPHS; seed++) {
      const random = randomFrom(seed + 1);
      const slots = seed % 12 === 0 ? 64 : 1 + random(2 ** (1 + random(5)));
      const simulate = () => run(create(random, slots), { slots, idleMs: 2000, isGraph: true });
      expect(simulate, `PLASMID_FUZZ_SEED=${seed}`).not.toThrow();
    }
  },
  600_000,
);

test("a chain is not held up by the independent tasks that were submitted after it", () => {
  const chain = times(8, index => task([compute(50)], {}, { needs: index === 0 ? [] : [index - 1] }));
  const world = run([...chain, ...times(8, () => task([compute(50)]))], { slots: 2, startMs: 0, isGraph: true });
  expect(Math.max(...world.topLevel.map(({ endedAt }) => endedAt))).toBeLessThan(9 * 50);
});
