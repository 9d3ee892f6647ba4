/** A value that waits for space needs none of its caller's refs and leases. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { attempt } from "../../../src/base/attempt.ts";
import { Channel } from "../../../src/channel/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { ObjectRef, type Store } from "../../../src/index.ts";
import { maintenanceOf, pendingOf, refsOf, valuesOf } from "../../../src/store/access.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../../store/fresh.ts";
import { echo, type Parcel, Summer, sum, sumOf } from "../deferred-tasks.ts";

cleanUpAfterEach();

const SIZE = 20_000;
const entries = (count: number, value: number) => Array.from({ length: count }, (_, i) => [i, value] as const);
const ones = () => SharedMap.from(entries(SIZE, 1));
const padding = new Uint8Array(2 ** 20);

interface Lent {
  readonly parcel: Parcel;
  readonly expected: number;
  end(): void;
}

function leased(store: Store, map: SharedMap<number, number>, changes = 0): Lent {
  const ref = store.put(map);
  const lease = store.lease(ref);
  const parcel = { map: changes === 0 ? lease.value : lease.value.with(entries(changes, 3)), padding };
  const end = () => {
    lease.release();
    store.free(ref);
  };
  return { parcel, expected: sumOf(parcel, store), end };
}

const VALUES: Record<string, (store: Store) => Lent> = {
  "a leased collection": store => leased(store, ones()),
  "a leased version": store => leased(store, ones().with(entries(100, 2))),
  "a version that must be merged": store => leased(store, ones(), 100),
  "a version that may be merged": store => leased(store, ones().with(entries(100, 2)), SIZE / 2),
  "a ref": store => {
    const ref = store.put(7);
    return { parcel: { ref, padding }, expected: 7, end: () => ref[Symbol.dispose]() };
  },
  "a parsed ref": store => {
    const ref = store.put(7);
    return { parcel: { ref: ObjectRef.parse(String(ref)), padding }, expected: 7, end: () => ref[Symbol.dispose]() };
  },
};

function evictAll(store: Store): void {
  for (const { ref } of [...store.objects()]) attempt(() => maintenanceOf(store).evict(ref));
}

function fill(store: Store): Disposable {
  const refs: ObjectRef[] = [];
  for (const bytes of [2 ** 20, 2 ** 16])
    while (attempt(() => refs.push(store.put(new Uint8Array(bytes)))) !== undefined);
  return { [Symbol.dispose]: () => void refs.map(ref => store.free(ref)) };
}

/** Hands a value over while the store is full, and takes everything back before there is space. */
async function check(store: Store, lend: (store: Store) => Lent, pass: (parcel: Parcel) => Promise<unknown>) {
  const { parcel, expected, end } = lend(store);
  let result: Promise<unknown>;
  {
    using _ = fill(store);
    result = pass(parcel);
    end();
    evictAll(store);
  }
  expect(await result).toBe(expected);
}

const isHeld = (store: Store, ref: ObjectRef) =>
  store.contains(ref) && store.holders(ref).some(({ kind }) => kind === "handle");
const lastOf = async <T>(values: Promise<T[]>) => (await values).at(-1);

test.each([false, true])("a call that is refused releases each of its entries once (deferred: %p)", async isFull => {
  const options = { workers: 1, capacity: "16MiB", lifetime: "last-close", directory, fullTimeout: 0 } as const;
  await using pool = await Pool.open(freshName(), options);
  const filler = isFull ? fill(pool.store) : undefined;
  while (isFull && attempt(() => pool.store.put("x".repeat(500), { pin: true })) !== undefined);
  const forget = spyOn(refsOf(pool.store), "forget");
  // Smaller arguments would need no object.
  const refused = pool.run(echo.with({ resources: { gpu: 1 } }), "x".repeat(5000) as never);
  expect(pool.progress().waiting).toBe(Number(isFull));
  filler?.[Symbol.dispose]();
  await expect(refused).rejects.toThrow("gpu");
  const tokens = forget.mock.calls.flat();
  expect(tokens).toEqual([...new Set(tokens)]);
  expect([...pool.store.objects()].filter(({ bytes }) => bytes >= 5000 && bytes < 6000)).toEqual([]);
});

describe("a call", () => {
  let pool: Pool;
  let summer: Awaited<ReturnType<typeof Summer.create>>;
  beforeAll(async () => {
    const options = { workers: 0, queue: 4, capacity: "16MiB", lifetime: "last-close", directory } as const;
    pool = await Pool.open("deferred", { ...options, fullTimeout: 0 });
    summer = await Summer.create();
  });
  afterAll(() => pool.close());

  const WAYS: Record<string, (parcel: Parcel) => Promise<unknown>> = {
    run: parcel => pool.run(sum, parcel),
    "run behind another": parcel => lastOf(Promise.all([pool.run(sum, parcel), pool.run(sum, parcel)])),
    "submit behind another": parcel =>
      lastOf(Promise.all([pool.run(sum, parcel), pool.get(sum.submit(parcel) as ObjectRef<number>)])),
    "submitAsync with a full queue": async parcel => {
      const calls = Array.from({ length: 6 }, async () => pool.get(await sum.submitAsync(parcel)));
      return new Set(await Promise.all(calls)).size === 1 && calls[0];
    },
    map: parcel => lastOf(pool.map(sum, [parcel, parcel, parcel])),
    "an actor call": parcel => lastOf(Promise.all([summer.sum(parcel), summer.sum(parcel)])),
    "an actor's constructor": async parcel => {
      await using own = await Summer.create({ args: [parcel] });
      return await own.sum();
    },
  };

  describe.each(Object.keys(VALUES))("with %s", name => {
    test.each(Object.keys(WAYS))("waits for space: %s", way => check(pool.store, VALUES[name]!, WAYS[way]!));

    test.each([false, true])("waits for the rest of its chunk (mutated: %p)", async isMutated => {
      const expected: number[] = [];
      function* items() {
        for (let i = 0; i < 3; i++) {
          const lent = VALUES[name]!(pool.store);
          expected.push(lent.expected);
          yield lent.parcel;
          if (isMutated) lent.parcel.padding = undefined;
          lent.end();
          evictAll(pool.store);
        }
      }
      expect(await pool.map(sum, items(), { chunk: 2 })).toEqual(expected);
    });
  });

  test.each([1, 3])("of map retains the items that are refs, in chunks of %d", async chunk => {
    const values = Array.from({ length: 500 }, (_, i) => i);
    const refs = values.map(value => pool.store.put(value));
    const mapped = pool.map(echo, refs, { chunk });
    for (const ref of refs) ref[Symbol.dispose]();
    evictAll(pool.store);
    expect(await mapped).toEqual(values);
  });

  test("releases its refs once it is cancelled", async () => {
    const ref = pool.store.put(7);
    const controller = new AbortController();
    const call = () => pool.run(sum.with({ signal: controller.signal }), { ref, padding });
    let calls: Promise<unknown>;
    {
      using _ = fill(pool.store);
      calls = Promise.allSettled(Array.from({ length: 8 }, call));
      controller.abort();
    }
    await calls;
    ref[Symbol.dispose]();
    expect(isHeld(pool.store, ref)).toBe(false);
  });
});

describe.each(Object.keys(VALUES))("%s that waits for space", name => {
  test.each([1, 2])("in %d messages", async count => {
    const store = freshStore({ fullTimeout: 0 });
    using channel = Channel.open<Parcel>(store, "parcels");
    await check(store, VALUES[name]!, async parcel => {
      await channel.sendMany(Array.from({ length: count }, () => parcel));
      await channel.end();
      const received = await Array.fromAsync(channel);
      return sumOf(received.at(-1)!, store);
    });
  });

  test("in a generator's value", async () => {
    const store = freshStore({ fullTimeout: 0 });
    await check(store, VALUES[name]!, async parcel => {
      const { ref } = await valuesOf(store).writer.putAsync(parcel, {}, false);
      return sumOf(store.getSync(ref) as Parcel, store);
    });
  });

  test("in a result", async () => {
    const store = freshStore({ fullTimeout: 0 });
    const result = pendingOf(store).promise() as ObjectRef<Parcel>;
    await check(store, VALUES[name]!, async parcel => {
      await pendingOf(store).fulfilAsync(result, parcel, { timeout: 30_000 });
      return sumOf(store.getSync(result), store);
    });
  });
});

test("a deferred put releases its refs once it is stored", async () => {
  const store = freshStore({ fullTimeout: 0 });
  using channel = Channel.open<Parcel>(store, "parcels");
  const { codec, writer } = valuesOf(store);
  const ref = store.put(7);
  const parcel = { ref, padding };
  let stored: Promise<unknown>;
  {
    using _ = fill(store);
    stored = Promise.all([
      channel.sendMany([parcel, parcel]),
      writer.putWhenFits(codec.encoder.encodeCopy(parcel), {}),
    ]);
    ref[Symbol.dispose]();
    expect(isHeld(store, ref)).toBe(true);
  }
  await stored;
  expect(isHeld(store, ref)).toBe(false);
});

test("deferred puts of one collection share one part", async () => {
  const store = freshStore();
  const { codec, writer } = valuesOf(store);
  const { parcel } = leased(store, ones());
  const copies = [codec.encoder.encodeCopy(parcel.map), codec.encoder.encodeCopy(parcel.map)];
  const refs = [...copies, parcel.map].map(value => writer.putWhenFits(value, {}));
  // Besides those: the leased object, and the part.
  expect([...store.objects()].length).toBe(refs.length + 2);
});
