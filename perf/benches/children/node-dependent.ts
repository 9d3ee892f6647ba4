/** Runs on Bun or Node.js. Times tasks that depend on each other, in a pool whose two workers run this file too. */
import { isWorker, Pool, task } from "../../../src/tasks/index.ts";
import { directory, rounds } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";

export type Shape = "run" | "submit" | "pair" | "link";

const LINKS = 1000;
const WINDOW_MS = 150;

export const same = task(import.meta, "same", (value: number) => value);

async function measure(): Promise<void> {
  await using pool = await Pool.open(`dependent-${process.pid}`, { directory, workers: 2, lifetime: "last-close" });
  const shapes: Record<Shape, () => Promise<number>> = {
    run: () => pool.run(same, 1),
    submit: () => pool.get(same.submit(1)),
    pair: () => pool.get(same.submit(same.submit(1))),
    link() {
      let ref = same.submit(1);
      for (let i = 1; i < LINKS; i++) ref = same.submit(ref);
      return pool.get(ref);
    },
  };
  const us: Record<Shape, number[]> = { run: [], submit: [], pair: [], link: [] };
  for (const round of rounds(11, 5)) {
    for (const shape of Object.keys(shapes) as Shape[]) {
      const start = performance.now();
      let count = 0;
      for (; performance.now() < start + WINDOW_MS; count += shape === "link" ? LINKS : 1) await shapes[shape]();
      if (round >= 0) us[shape].push(((performance.now() - start) * 1e3) / count);
    }
  }
  respond(us);
}

// Not awaited, because a worker must finish loading this module.
if (!isWorker) void measure();
