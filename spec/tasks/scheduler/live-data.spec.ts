import { expect, test } from "bun:test";
import { Pool } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { add, gcModes, next, nextTwo } from "../defined.ts";

cleanUpAfterEach();

const BYTES = 2 ** 23;

test("finished tasks leave no arguments or results behind, and their space is reused", async () => {
  await using pool = await Pool.open("live", { workers: 2, capacity: "1GiB", lifetime: "last-close", directory });
  const { store } = pool;
  const kept = next.submit(new Uint8Array(BYTES));
  const bytes = new Uint8Array(BYTES);
  const run = async () => {
    for (let i = 0; i < scaled(20, 500); i++) expect((await pool.get(next.submit(bytes))).length).toBe(BYTES);
    for await (const value of nextTwo.submit(bytes)) await pool.get(value);
    await pool.map(next, [bytes, bytes]);
  };
  await run();
  await until(() => store.stats().used < 2 * BYTES);
  // Without reuse, the 40 or 1,000 objects would take 40 times their size or all 128. Full collections are paced by time,
  // so the peak of a long run depends on how fast its tasks are.
  expect(store.stats().committed).toBeLessThan(scaled(24, 64) * BYTES);
  expect(store.stats().evictable).toBe(0);
  expect((await pool.get(kept)).length).toBe(BYTES);
}, 120_000);

test("a result outlives its ref while a task needs it or it is exported", async () => {
  await using pool = await Pool.open("needed", { workers: 1, capacity: "16MiB", lifetime: "last-close", directory });
  const first = add.submit(1, 2);
  const second = add.submit(first, 4);
  const exported = second.export();
  for (const ref of [first, second]) ref[Symbol.dispose]();
  using adopted = pool.store.parse<number>(exported, { adopt: true });
  expect(await pool.get(adopted)).toBe(7);
  await until(() => {
    Bun.gc(true);
    return !pool.store.objects().some(({ ref }) => ref === String(first));
  });
}, 60_000);

test("a pool's option gc applies to its workers, and to the stores that their tasks open", async () => {
  await using pool = await Pool.open("modes", { workers: 1, gc: "on-pressure", lifetime: "last-close", directory });
  expect(await pool.run(gcModes)).toEqual(["on-pressure", "on-pressure"]);
});
