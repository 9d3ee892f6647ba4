import { Pool } from "../../src/tasks/index.ts";
import * as tasks from "../tasks/defined.ts";

/** Uses tasks and actors in every way that makes the server take the store's lock, until `stop` resolves. */
export async function work(directory: string, say: (line: string) => void, stop: Promise<unknown>): Promise<void> {
  const pool = await Pool.connect("main", { directory });
  let isStopped = false;
  void stop.then(() => (isStopped = true));
  const repeat = async (step: (i: number) => Promise<boolean>) => {
    for (let i = 1; !isStopped; i++) if (!(await step(i))) throw new Error(`wrong result in round ${i} of ${step}`);
  };
  await using counter = await tasks.Counter.create();
  say("working");
  await Promise.all([
    repeat(async i => {
      const sums = await pool.store.get(Array.from({ length: 50 }, (_, j) => tasks.add.submit(i, j)));
      return sums.every((sum, j) => sum === i + j);
    }),
    repeat(async i => (await pool.store.get(tasks.sum.submit(tasks.fill.submit(20_000, i)))) === 20_000 * i),
    repeat(async () =>
      /expected/.test(String(await pool.store.get(tasks.fail.submit("expected")).catch(error => error))),
    ),
    repeat(async () => (await Array.fromAsync(tasks.numbers.submit(3))).length === 3),
    // This task is idempotent, so the server records its lineage.
    repeat(async () => (await pool.store.get(tasks.nextAgain.submit(tasks.zeros.submit(100_000)))).length === 100_000),
    repeat(async i => (await counter.add(1)) === i),
    repeat(async () => {
      await using brief = await tasks.Counter.create();
      return (await brief.add(2)) === 2;
    }),
  ]);
  say("all correct");
  process.exit();
}
