/** A tree reduction of 10,000 tasks, whose arguments are pending results of other tasks. */
import { rounds } from "../run/bench.ts";
import { against, report } from "../run/report.ts";
import { add } from "../tasks/defined.ts";
import { openPool } from "../tasks/pool.ts";

const TASKS = 10_000;
const WARM_UPS = 3;

await using pool = await openPool({ capacity: "256MiB" });
const rates = { tree: [] as number[], independent: [] as number[] };
for (const round of rounds(30, WARM_UPS)) {
  const start = performance.now();
  const level = Array.from({ length: TASKS / 2 }, (_, i) => add.submit(i, 1));
  // Each task consumes two refs and appends one, until only the root is left.
  for (let next = 0; next < level.length - 1; next += 2) level.push(add.submit(level[next]!, level[next + 1]!));
  const sum = await pool.get(level.at(-1)!);
  const ms = performance.now() - start;
  const half = TASKS / 2;
  if (sum !== (half * (half + 1)) / 2) throw new Error(`the sum is ${sum}`);
  const independentStart = performance.now();
  await pool.store.get(Array.from({ length: TASKS }, (_, i) => add.submit(i, 1)));
  if (round < 0) continue;
  rates.independent.push((TASKS / (performance.now() - independentStart)) * 1000);
  rates.tree.push((level.length / ms) * 1000);
}
report({
  what: "tasks of a tree of 10,000, with futures as arguments",
  ...against("as many independent tasks", "/s", rates.tree, rates.independent),
});
