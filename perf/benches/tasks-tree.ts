/** A tree reduction of 10,000 tasks, whose arguments are pending results of other tasks. */
import { times } from "../run/bench.ts";
import { report } from "../run/row.ts";
import { sampleOf } from "../stats/sample.ts";
import { add } from "../tasks/defined.ts";
import { openPool } from "../tasks/pool.ts";

const TASKS = 10_000;
const WARM_UPS = 3;

await using pool = await openPool({ capacity: "256MiB" });
const rates: number[] = [];
for (let round = 0; round < WARM_UPS + times(30, 5); round++) {
  const start = performance.now();
  const level = Array.from({ length: TASKS / 2 }, (_, i) => add.submit(i, 1));
  // Each task consumes two refs and appends one, until only the root is left.
  for (let next = 0; next < level.length - 1; next += 2) level.push(add.submit(level[next]!, level[next + 1]!));
  const sum = await pool.get(level.at(-1)!);
  const ms = performance.now() - start;
  const half = TASKS / 2;
  if (sum !== (half * (half + 1)) / 2) throw new Error(`the sum is ${sum}`);
  if (round >= WARM_UPS) rates.push((level.length / ms) * 1000);
}
const measured = sampleOf(rates);
report({
  what: "tasks of a tree of 10,000, with futures as arguments",
  unit: "/s",
  measured,
  goal: "at least 10,000/s",
  reached: measured.median >= 10_000,
});
