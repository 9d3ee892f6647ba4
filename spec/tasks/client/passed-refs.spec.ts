// The memory of an object whose ref went through a pool is reused.
import { afterAll, beforeAll, expect, test } from "bun:test";
import type { ObjectRef } from "../../../src/index.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { directory } from "../../store/fresh.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../frame-tasks.ts";

const MIB = 2 ** 20;
const frame = new Uint8Array(2 * MIB).fill(1);

let pool: Pool;
let reader: Awaited<ReturnType<typeof tasks.Reader.create>>;
beforeAll(async () => {
  pool = await Pool.open("passed", { workers: 1, capacity: "512MiB", lifetime: "last-close", directory });
  reader = await tasks.Reader.create();
});
afterAll(() => pool.close());

type Use = (ref: ObjectRef<Uint8Array>) => Promise<unknown>;

test.each<[string, Use]>([
  ["an argument of a task", ref => pool.run(tasks.firstOf, ref)],
  ["an argument of a submitted task", ref => pool.get(tasks.firstOf.submit(ref))],
  ["inside an argument", ref => pool.run(tasks.firstInside, [ref])],
  ["an argument of a subtask", ref => pool.run(tasks.passOn, [ref])],
  ["an item of map", async ref => (await pool.map(tasks.firstOf, [ref]))[0]],
  ["an argument of an actor", ref => reader.firstOf(ref)],
])("a stream of refs that are %s does not fill the store", async (_, use) => {
  const { store } = pool;
  let peak = 0;
  for (let i = 0; i < 200; i++) {
    expect(await use(store.put(frame))).toBe(1);
    peak = Math.max(peak, store.stats().used);
  }
  expect(peak).toBeLessThan(300 * MIB);
});

test.each<[string, Use]>([
  ["only been read", ref => pool.run(tasks.firstInside, [ref])],
  ["become text in a task", ref => pool.run(tasks.textOf, [ref])],
  ["become text in a subtask", ref => pool.run(tasks.textInSubtask, [ref])],
  ["become text in an actor, after its call", ref => reader.keep([ref]).then(() => reader.releaseAsText())],
  ["been in a result", ref => pool.run(tasks.giveBack, [ref]).then(([back]) => back![Symbol.dispose]())],
  ["been in a value that a task has put", ref => pool.run(tasks.putInside, [ref])],
])("an object goes with its last ref if that has %s", async (_, use) => {
  const { store } = pool;
  const ref = store.put(frame);
  await use(ref);
  ref[Symbol.dispose]();
  await until(() => {
    store.internals.gc.collectAll();
    return !store.contains(ref);
  });
});
