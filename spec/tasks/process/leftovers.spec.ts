import { afterAll, beforeAll, expect, test } from "bun:test";
import { Pool } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, collected, directory, freshName } from "../../store/fresh.ts";
import * as tasks from "../defined.ts";
import { heldCount } from "../kept.ts";

cleanUpAfterEach();

let pool: Pool;
beforeAll(async () => {
  // Only one worker is asked to collect, so those that stand in for it must exit soon.
  const workers = { min: 1, max: 1, idle: 100 };
  pool = await Pool.open("leftovers", { workers, capacity: "16MiB", lifetime: "last-close", directory });
});
afterAll(() => pool.close());

const controller = new AbortController();
const numbersUpTo = (count: number) => Array.from({ length: count }, (_, i) => i);

/** Ends actors in each possible way. */
async function useActors(): Promise<void> {
  await using closed = await tasks.Counter.create();
  await closed.add(1);
  await (await tasks.Counter.create()).add(1);
  const dead = await tasks.Counter.create();
  await dead.die().catch(() => undefined);
}

/** The conservative garbage collector may find a few refs on the stack. Each case makes many more. */
const FEW = 8;

test.each<[string, () => Promise<unknown>]>([
  ["tasks", () => pool.store.get(numbersUpTo(50).map(i => tasks.add.submit(i, 1)))],
  ["failed tasks", () => Promise.allSettled(numbersUpTo(50).map(i => pool.get(tasks.fail.submit(`${i}`))))],
  ["cancelled tasks", async () => numbersUpTo(50).forEach(i => void pool.cancel(tasks.add.submit(i, 1)))],
  [
    "tasks with a signal that stays in use",
    () => pool.store.get(numbersUpTo(50).map(i => tasks.add.with({ signal: controller.signal }).submit(i, 2))),
  ],
  [
    "a generator whose reader has stopped",
    async () => {
      for await (const ref of tasks.numbers.submit(1000)) if ((await pool.get(ref)) === 40) break;
    },
  ],
  [
    "tasks that leave timers running",
    () => pool.store.get(numbersUpTo(50).map(i => tasks.leaveTimer.submit([pool.store.put(i)]))),
  ],
  ["tasks that wait for others", () => pool.get(tasks.tree.submit(4))],
  [
    "actors",
    async () => {
      for (let i = 0; i < 3; i++) await useActors();
    },
  ],
])(
  "no process retains the objects of %s",
  async (_, use) => {
    await use();
    // A worker drops its refs at a garbage collection. It may keep some of them until the next one.
    for (let round = 0; round < 10; round++) {
      await pool.get(tasks.collect.submit());
      if (await collected(() => heldCount(pool.store) <= FEW, 20)) break;
    }
    expect(heldCount(pool.store)).toBeLessThanOrEqual(FEW);
    pool.store.check();
  },
  60_000,
);

test("an idle worker does not retain the views that its last error holds", async () => {
  await using small = await Pool.open(freshName(), {
    capacity: "16MiB",
    lifetime: "last-close",
    directory,
    workers: 1,
  });
  await expect(small.run(tasks.refuse, new Uint8Array(3_000_000))).rejects.toThrow("refused");
  const ref = await small.store.putAsync(new Uint8Array(14_000_000), { timeout: 30_000 });
  expect(small.store.contains(ref)).toBe(true);
}, 60_000);
