// A call does the same whether or not it has to wait: its caller may dispose of the refs and reuse the buffers at once.

import { describe, expect, test } from "bun:test";
import { Channel } from "../../../src/channel/index.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { AbortedError, type ObjectRef, type Store, TimedOutError } from "../../../src/index.ts";
import { pendingOf } from "../../../src/store/access.ts";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";
import { stopInLock } from "../lock-holder.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const MIB = 2 ** 20;
const filled = (byte: number, bytes = 100_000) => new Uint8Array(bytes).fill(byte);
const endsOf = (bytes: Uint8Array) => [bytes.length, bytes[0], bytes.at(-1)];

describe("reads", () => {
  function spilled(): { store: Store; refs: ObjectRef<Uint8Array>[] } {
    const store = freshStore({ capacity: MIB, spill: spillFolder() });
    const refs = [store.put(filled(1)), store.put(filled(2))];
    for (let i = 0; i < 30; i++) store.put(filled(0), { name: `other/${i}` })[Symbol.dispose]();
    const states = refs.map(ref => store.objects().find(info => info.ref === String(ref))?.state);
    expect(states).toEqual(["spilled", "spilled"]);
    return { store, refs };
  }

  test("get holds the ref of a spilled object until it settles", async () => {
    const { store, refs } = spilled();
    const value = store.get(refs[0]!);
    refs[0]![Symbol.dispose]();
    expect(endsOf(await value)).toEqual([100_000, 1, 1]);
    expect(refs[0]!.handle).toBeNull();
  });

  test("get holds a list of refs, which the caller may also empty", async () => {
    const { store, refs } = spilled();
    const values = store.get(refs);
    for (const ref of refs.splice(0)) ref[Symbol.dispose]();
    expect((await values).map(bytes => bytes[0])).toEqual([1, 2]);
  });

  test("an object is released when the last call that waits for it has settled, however it does", async () => {
    const store = freshStore();
    const ref = pendingOf(store).promise();
    const aborter = new AbortController();
    const timed = store.get(ref, { timeout: 1 });
    const aborted = store.get([ref, ref], aborter);
    const waited = store.wait([ref]);
    ref[Symbol.dispose]();
    ref[Symbol.dispose]();
    await expect(timed).rejects.toBeInstanceOf(TimedOutError);
    aborter.abort();
    await expect(aborted).rejects.toBeInstanceOf(AbortedError);
    expect(pendingOf(store).fulfil(ref, "late")).toBe(true);
    expect(store.peek(ref)).toBe("late");
    expect((await waited).ready).toEqual([ref]);
    expect(store.contains(ref)).toBe(false);
  });

  test("a ref that was not disposed still holds its object after a wait", async () => {
    const store = freshStore();
    const ref = pendingOf(store).promise();
    const value = store.get(ref);
    pendingOf(store).fulfil(ref, 1);
    expect([await value, store.peek(ref)]).toEqual([1, 1]);
  });
});

interface Value {
  bytes: Uint8Array;
  small: Uint8Array;
  inner: ObjectRef<string>;
  extra?: unknown;
}

/** Each starts a write, and resolves to what a reader then gets. */
const WRITES: Record<string, (store: Store, value: Value) => Promise<Value>> = {
  putAsync: (store, value) => store.putAsync(value).then(ref => store.get(ref)),
  updateAsync: (store, value) => store.updateAsync("value", () => value).then(() => store.get<Value>("value")),
  send: (store, value) => sent(store, channel => channel.send(value)),
  sendMany: (store, value) => sent(store, channel => channel.sendMany([value])),
};

async function sent(store: Store, send: (channel: Channel<Value>) => Promise<void>): Promise<Value> {
  using channel = Channel.open<Value>(store, "values");
  await send(channel);
  channel.end();
  return (await Array.fromAsync(channel))[0]!;
}

const records = () => SharedMap.from(Array.from({ length: 5000 }, (_, i) => [i, `record ${i}`] as [number, string]));
const EXTRAS: Record<string, () => unknown> = { "plain data": () => undefined, "a collection": records };

/** Starts a write, and then changes and releases all that it was given. */
function start(
  store: Store,
  write: (store: Store, value: Value) => Promise<Value>,
  inner: ObjectRef<string>,
  extra?: unknown,
) {
  const value = { bytes: filled(1, 2 * MIB), small: filled(2, 10), inner, extra };
  const written = write(store, value);
  value.bytes.fill(9).buffer.transfer();
  value.small.fill(9);
  inner[Symbol.dispose]();
  return written;
}

function expectOriginal(store: Store, { bytes, small, inner }: Value): void {
  expect([endsOf(bytes), endsOf(small), store.peek(inner)]).toEqual([[2 * MIB, 1, 1], [10, 2, 2], "inner"]);
}

describe("writes", () => {
  for (const [name, write] of Object.entries(WRITES))
    for (const [kind, extra] of Object.entries(EXTRAS))
      for (const isFull of [false, true])
        test(`${name} stores ${kind} as at the call, in ${isFull ? "a full" : "an empty"} store`, async () => {
          const store = freshStore({ capacity: "4MiB" });
          Channel.open(store, "values").close();
          const inner = store.put("inner");
          const filler = store.put(filled(0, isFull ? 3 * MIB : 1));
          const written = start(store, write, inner, extra());
          store.free(filler);
          expectOriginal(store, await written);
        });

  test("putAsync stores a value as at the call while it reads a Blob", async () => {
    const store = freshStore();
    expectOriginal(store, await start(store, WRITES.putAsync!, store.put("inner"), new Blob(["text"])));
  });

  test("putAsync does so while the lock is stuck", async () => {
    const store = freshStore();
    const inner = store.put("inner");
    const resume = await stopInLock(store);
    const written = start(store, WRITES.putAsync!, inner);
    await resume();
    expectOriginal(store, await written);
  });

  test("putAsync stores a collection whose lease ends while it waits", async () => {
    const [from, to] = [freshStore(), freshStore({ capacity: "4MiB" })];
    const filler = to.put(filled(0, 4 * MIB - 50_000));
    const lease = from.lease(from.put(records()));
    const written = to.putAsync(lease.value.with([[1, "changed"]]));
    lease.release();
    to.free(filler);
    const map = await to.get(await written);
    expect([map.size, map.get(1), map.get(4999)]).toEqual([5000, "changed", "record 4999"]);
  });

  test("so it does for the first change of a map in the same store", async () => {
    const store = freshStore({ capacity: "8MiB" });
    const lease = store.lease(store.put(SharedMap.from(Array.from({ length: 50_000 }, (_, i) => [i, i] as const))));
    const filler = store.put(filled(0, store.stats().largest - 50_000));
    const written = [1, 2].map(value => store.putAsync(lease.value.with([[0, value]])));
    lease.release();
    store.free(filler);
    const maps = await store.get(await Promise.all(written));
    expect(maps.flatMap(map => [map.get(0), map.get(49_999)])).toEqual([1, 49_999, 2, 49_999]);
  });

  test("a write that fails releases the refs that it held", async () => {
    const store = freshStore({ capacity: "4MiB" });
    const inner = store.put("inner");
    using _ = store.put(filled(0, 3 * MIB));
    const written = start(store, (store, value) => store.putAsync(value, { timeout: 1 }) as never, inner);
    await expect(written).rejects.toMatchObject({ name: "StoreFullError" });
    expect(store.contains(inner)).toBe(false);
  });
});
