/** A call holds the refs that it was given until it settles, and a finished call holds nothing that a put needs. */
import { expect, test } from "bun:test";
import { type ObjectRef, TimedOutError } from "../../../src/index.ts";
import { pendingOf } from "../../../src/store/access.ts";
import type { PoolClient } from "../../../src/tasks/client/client.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { directory } from "../../store/fresh.ts";
import { add } from "../defined.ts";
import { Holder, lengthOf } from "../held-tasks.ts";
import { errorOf, onEachPool } from "../pool-kinds.ts";

type Use = (pool: PoolClient, ref: ObjectRef<number>) => Promise<unknown>;

const first = async (values: Promise<unknown[]>) => (await values)[0];

const USES: [string, Use][] = [
  ["get", (pool, ref) => pool.get(ref)],
  ["a get of a list", (pool, ref) => first(pool.get([ref]))],
  ["asCompleted", (pool, ref) => first(Array.fromAsync(pool.asCompleted([ref]), done => pool.get(done)))],
  ["run", (pool, ref) => pool.run(add, ref, 0)],
  ["submitAsync", async (pool, ref) => pool.get(await add.submitAsync(ref, 0))],
  ["map, as an item", (pool, ref) => first(pool.map(add, [ref], { args: [0] }))],
  ["map, as an argument", (pool, ref) => first(pool.map(add, [0], { args: [ref] }))],
  ["mapIterable, as an item", (pool, ref) => first(later(pool.mapIterable(add, [ref], { args: [0] })))],
  ["mapIterable, as an argument", (pool, ref) => first(later(pool.mapIterable(add, [0], { args: [ref] })))],
  ["create", (_, ref) => heldBy(Holder.create({ args: [{ ref }] }))],
  ["getOrCreate", (_, ref) => heldBy(Holder.getOrCreate({ name: "holder", args: [{ ref }] }))],
];

async function later(values: AsyncIterable<unknown>): Promise<unknown[]> {
  await Promise.resolve();
  return await Array.fromAsync(values);
}

async function heldBy(created: ReturnType<typeof Holder.create>): Promise<number> {
  await using holder = await created;
  return await holder.value();
}

onEachPool(pool => {
  test.each(USES)(
    "a ref may be disposed of right after it is passed to %s",
    async (_, use) => {
      const call = () => {
        using ref = add.submit(1, 2);
        return use(pool(), ref);
      };
      expect(await call()).toBe(3);
    },
    30_000,
  );

  test("getOrCreate passes its arguments as they were at the call", async () => {
    const held = { ref: pool().store.put(1) };
    const options = { name: "unchanged", args: [held] as [typeof held] };
    const created = Holder.getOrCreate(options);
    held.ref = pool().store.put(2);
    options.args = [{ ref: pool().store.put(3) }];
    expect(await heldBy(created)).toBe(1);
  }, 30_000);

  test("asCompleted releases a disposed ref once its loop has moved on", async () => {
    const { store } = pool();
    const refs = [store.put(1), store.put(2), store.put(3)];
    const counts: number[] = [];
    const count = () => counts.push(refs.filter(ref => store.contains(ref)).length);
    for await (using _ of pool().asCompleted(refs)) if (count() === 2) break;
    count();
    expect(counts).toEqual([3, 2, 1]);
  });

  test("asCompleted throws at its timeout, after the refs that are ready", async () => {
    const { store } = pool();
    const values: unknown[] = [];
    const loop = pool().asCompleted([pendingOf(store).promise(), store.put(1)], { timeout: 1 });
    const error = await errorOf(Array.fromAsync(loop, ref => values.push(store.peek(ref))));
    expect([error, values]).toEqual([expect.any(TimedOutError), [1]]);
    expect(error.message).toContain("1 still pending");
  });
});

test("a put gets the space of the arguments of a call whose report has not arrived", async () => {
  // The worker has to release its view, however busy the machine is.
  const options = { workers: 1, capacity: "8MiB", lifetime: "last-close", fullTimeout: "1m", directory } as const;
  await using pool = await Pool.open("unreported", options);
  const { store } = pool;
  await using holder = await Holder.create({ args: [{ ref: store.put(0) }] });
  const bytes = new Uint8Array(5 * 2 ** 20);
  const disposing = async () => {
    using ref = lengthOf.submit(bytes);
    return await pool.get(ref);
  };
  for (const call of [() => pool.get(lengthOf.submit(bytes)), disposing, () => holder.lengthOf(bytes)]) {
    expect(await call()).toBe(bytes.length);
    store.free(store.put(bytes));
  }
}, 120_000);
