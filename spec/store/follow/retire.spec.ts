import { expect, test } from "bun:test";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { DecodeError, InvalidArgumentError, type ObjectRef, RetiredError, type Store } from "../../../src/index.ts";
import { openMessages } from "../../../src/store/store.ts";
import { Tensor, toNpy } from "../../../src/tensor/index.ts";
import { FAKE_TIMERS } from "../../support/fake-timers.ts";
import { temporaryFolder } from "../../support/program.ts";
import { isSharedMemorySmall } from "../../support/shared-memory.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, collected, directory, freshStore, lengthAfterEnd, sameStore } from "../fresh.ts";
import { startProcess } from "../process.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const MINUTE = 60_000;
const LENGTH = 10_000;
const NAMED = { name: "n", replace: true, pin: "name" } as const;
const rowsOf = (version: number) => new Float64Array(LENGTH).fill(version);

function publish(store: Store, value: unknown): void {
  store.put(typeof value === "number" ? rowsOf(value) : value, NAMED)[Symbol.dispose]();
}

/** The number of versions whose memory is allocated. */
const versionsIn = (store: Store) => Math.floor(store.stats().used / (8 * LENGTH));

test("a version is detached and freed retireAfter after its replacement, and the latest never is", async () => {
  using timers = FAKE_TIMERS["replaced globals"]!();
  const store = freshStore();
  publish(store, 1);
  const current = await store.current<Float64Array>("n", { retireAfter: "50m", unsafeReuse: true }).ready;
  const seen = [current.value];
  timers.advance(100 * MINUTE);
  for (const version of [2, 3]) {
    publish(store, version);
    seen.push(current.value);
    timers.advance(10 * MINUTE);
  }
  const state = () => [seen.map(rows => rows[0]), versionsIn(store)];
  timers.advance(29 * MINUTE);
  expect(state()).toEqual([[1, 2, 3], 3]);
  timers.advance(MINUTE);
  expect(state()).toEqual([[undefined, 2, 3], 2]);
  timers.advance(100 * MINUTE);
  expect(state()).toEqual([[undefined, undefined, 3], 1]);
  // A version that is freed retires like one that is replaced.
  store.free("n");
  expect(() => current.value).toThrow("The name has been freed");
  timers.advance(49 * MINUTE);
  expect(seen[2]![0]).toBe(3);
  timers.advance(MINUTE);
  expect([...state(), store.internals.segment.retiringBytes]).toEqual([[undefined, undefined, undefined], 0, 0]);
  store.check();
});

test("a retired array keeps its memory until it is collected", async () => {
  const store = freshStore();
  const current = store.current<Float64Array>("n", { retireAfter: 0 });
  const seen = Array.from({ length: 20 }, (_, version) => {
    publish(store, version);
    return current.value!;
  });
  await collected(() => false, 3);
  expect([seen[5]!.length, versionsIn(store)]).toEqual([lengthAfterEnd(LENGTH), 20]);
  seen.length = 0;
  // The stack is scanned conservatively, so a few may survive.
  expect(await collected(() => versionsIn(store) < 10)).toBe(true);
});

test.each(["auto", "never"] as const)("with gc: %s, retired arrays that were dropped don't fill the store", gc => {
  const store = freshStore({ capacity: "1MiB", privateViews: 0, gc });
  const current = store.current<Float64Array>("n", { retireAfter: 0 });
  for (let version = 0; version < 60; version++) {
    publish(store, version);
    expect(current.value![0]).toBe(version);
  }
});

test("other reads of the same object keep their views, whether they come before or after", async () => {
  const store = freshStore();
  publish(store, 1);
  const before = store.peek<Float64Array>("n")!;
  const current = store.current<Float64Array>("n", { retireAfter: 0 });
  const others = [store.current<Float64Array>("n"), store.current<Float64Array>("n", { retireAfter: "1h" })];
  const kept = [before, await store.get<Float64Array>("n"), store.peek(current.ref!), ...others.map(one => one.value)];
  const old = current.value!;
  publish(store, 2);
  await until(() => old.length === 0);
  expect(kept.map(rows => rows![LENGTH - 1])).toEqual([1, 1, 1, 1, 1]);
});

test("the option is checked, and equal durations share a Current", () => {
  const store = freshStore();
  for (const retireAfter of ["soon", "5", -1, Number.NaN, true as never]) {
    expect(() => store.current("n", { retireAfter })).toThrow(InvalidArgumentError);
    expect(() => store.follow("n", { retireAfter })).toThrow(/^retireAfter is /);
  }
  expect(store.current("n", { retireAfter: "5s" })).toBe(store.current("n", { retireAfter: 5000 }));
  expect(store.current("n", { retireAfter: 1, unsafeReuse: true })).not.toBe(store.current("n", { retireAfter: 1 }));
  expect(store.current("n", { retireAfter: Infinity })).toBe(store.current("n"));
});

test("versions are freed although nobody reads the Current, or the event loop never gets a turn", async () => {
  const store = freshStore();
  const current = store.current<Float64Array>("n", { retireAfter: 0, unsafeReuse: true });
  const seen: Float64Array[] = [];
  for (let version = 1; version <= 20; version++) {
    publish(store, version);
    seen.push(current.value!);
    expect(versionsIn(store)).toBeLessThanOrEqual(2);
  }
  publish(sameStore(store), 21);
  await until(() => seen.every(rows => rows.length === 0) && versionsIn(store) === 1);
  expect(current.value![0]).toBe(21);
});

test("a follower retires a version while the loop is busy, and holds none that it skips", async () => {
  const store = freshStore();
  publish(store, 1);
  const seen: number[] = [];
  let last!: Float64Array;
  for await (last of store.follow<Float64Array>("n", { retireAfter: 1, unsafeReuse: true, whenUnbound: "end" })) {
    seen.push(last[0]!);
    if (seen.length === 3) break;
    for (const step of [1, 2]) {
      publish(store, seen.at(-1)! + step);
      await until(() => last.length === 0 && versionsIn(store) === 1);
    }
  }
  expect(seen).toEqual([1, 3, 5]);
});

test.each(["return", "abort", "close"])("after %s, only the versions that were replaced before retire", async end => {
  using timers = FAKE_TIMERS["replaced globals"]!();
  const writer = freshStore();
  const store = sameStore(writer);
  const controller = new AbortController();
  const follower = store.follow<Float64Array>("n", {
    retireAfter: "100m",
    unsafeReuse: true,
    signal: controller.signal,
  });
  const seen: Float64Array[] = [];
  for (const version of [1, 2]) {
    publish(writer, version);
    seen.push((await follower.next()).value!);
  }
  if (end === "return") await follower.return();
  else if (end === "abort") controller.abort();
  else store.close();
  publish(writer, 3);
  store.internals.waits.poll();
  timers.advance(200 * MINUTE);
  expect([seen.map(rows => rows[0]), versionsIn(writer)]).toEqual([[undefined, 2], 2]);
  expect((await follower.next()).done).toBe(true);
});

test("closing the store leaves the value of a Current valid, but a damaged successor retires it", () => {
  using timers = FAKE_TIMERS["replaced globals"]!();
  const store = freshStore();
  publish(store, 1);
  const current = store.current<Float64Array>("n", { retireAfter: "100m" });
  const first = current.value!;
  using messages = openMessages(store.name, { directory });
  publish(messages, { inband: Uint8Array.of(0xc1), buffers: [], references: [] });
  expect(() => current.value).toThrow(DecodeError);
  timers.advance(100 * MINUTE);
  expect(first.length).toBe(0);
  publish(store, 2);
  const second = current.value!;
  store.close();
  timers.advance(200 * MINUTE);
  expect(second[0]).toBe(2);
});

test.skipIf(isSharedMemorySmall)("versions that are waiting to retire cause no forced collection", () => {
  const store = freshStore({ capacity: "128MiB" });
  const current = store.current<Uint8Array>("n", { retireAfter: "1h" });
  const bytes = new Uint8Array(20 << 20);
  const seen: Uint8Array[] = [];
  for (let version = 0; version < 4; version++) {
    publish(store, bytes);
    // The Current has not noticed the replacement yet.
    store.internals.gc.check("collectable");
    seen.push(current.value!);
  }
  expect(store.internals.segment.retiringBytes).toBe(3 * seen[0]!.length);
  expect(store.stats()).toMatchObject({ forcedCollections: 0, forcedYoungCollections: 0 });
});

test("a garbage collection can still release a version before retireAfter has elapsed", async () => {
  const store = freshStore();
  const current = store.current<Float64Array>("n", { retireAfter: "1h" });
  for (let version = 1; version <= 20; version++) {
    publish(store, version);
    expect(current.value!.length).toBe(LENGTH);
  }
  // The stack is scanned conservatively, so a few may survive.
  expect(await collected(() => versionsIn(store) < 10)).toBe(true);
});

let dropped = 0;
const registry = new FinalizationRegistry(() => dropped++);

test("a version retires although its Current or Follower was dropped, and those are then collected", async () => {
  const store = freshStore();
  publish(store, 1);
  const read = async (retireAfter: number) => {
    const [current, follower] = [store.current("n", { retireAfter }), store.follow("n", { retireAfter })];
    for (const watcher of [current, follower]) registry.register(watcher, undefined);
    return [current.value, (await follower.next()).value] as Float64Array[];
  };
  const seen: Float64Array[] = [];
  for (let retireAfter = 0; retireAfter < 10; retireAfter++) seen.push(...(await read(retireAfter)));
  await collected(() => false, 3);
  publish(store, 2);
  await until(() => seen.every(rows => rows.length === 0));
  // The stack is scanned conservatively, so a few may survive.
  expect(await collected(() => dropped > 10)).toBe(true);
});

test("refs in a retired version still hold their objects, and so does a copy of its own ref", async () => {
  const store = freshStore();
  publish(store, { rows: rowsOf(1), other: store.put("other") });
  const current = await store.current<{ rows: Float64Array; other: ObjectRef }>("n", { retireAfter: 0 }).ready;
  const { value, ref } = current;
  publish(store, 2);
  await until(() => value.rows.length === 0);
  expect([store.peek(value.other), store.peek(ref)!.rows[0]]).toEqual(["other", 1]);
});

test("a write that is in flight at the deadline gets the old bytes", async () => {
  const store = freshStore();
  using folder = temporaryFolder("retire");
  await using file = await open(join(folder.path, "rows"), "w+");
  publish(store, 1);
  const current = store.current<Float64Array>("n", { retireAfter: 0 });
  const rows = current.value!;
  const writing = file.write(rows);
  for (let version = 2; version < 10; version++) {
    publish(store, version);
    expect(current.value![0]).toBe(version);
  }
  expect(rows.length).toBe(LENGTH);
  await writing;
  expect(new Float64Array(await Bun.file(join(folder.path, "rows")).arrayBuffer())).toEqual(rowsOf(1));
});

test("a spilled version is restored, and retired like any other", async () => {
  const store = freshStore({ capacity: "1MiB", spill: spillFolder() });
  publish(store, 1);
  for (let i = 0; i < 20; i++) store.put(rowsOf(0), { pin: true })[Symbol.dispose]();
  expect(store.objects().find(({ name }) => name === "n")!.state).toBe("spilled");
  await using follower = store.follow<Float64Array>("n", { retireAfter: 0 });
  const rows = (await follower.next()).value!;
  expect(rows).toEqual(rowsOf(1));
  publish(store, 2);
  await until(() => rows.length === 0);
});

test("a retired Tensor throws, and so does one whose lease has ended", async () => {
  const store = freshStore();
  publish(store, new Tensor(rowsOf(1), [100, 100]));
  const leased = store.lease<Tensor>("n").use(tensor => () => tensor)();
  const current = await store.current<Tensor>("n", { retireAfter: 0 }).ready;
  const tensors = [current.value, current.value.transpose()];
  publish(store, 2);
  await until(() => tensors[0]!.data.length === 0);
  const uses = [
    (tensor: Tensor) => tensor.get(1, 2),
    (tensor: Tensor) => tensor.toArray(),
    (tensor: Tensor) => tensor.copy(),
    (tensor: Tensor) => tensor.slice(0),
    toNpy,
  ];
  for (const use of uses) {
    for (const tensor of tensors) expect(() => use(tensor)).toThrow(RetiredError);
    expect(() => use(leased)).toThrow(/released with its lease/);
  }
  expect(() => store.put(tensors[0])).toThrow(/retireAfter/);
});

test.each(Object.keys(FAKE_TIMERS))("advancing the fake timers of %s retires a version", kind => {
  const store = freshStore();
  using timers = FAKE_TIMERS[kind]!();
  publish(store, 1);
  const current = store.current<Float64Array>("n", { retireAfter: "1h" });
  const old = current.value!;
  publish(store, 2);
  expect(current.value![0]).toBe(2);
  timers.advance(3_599_999);
  expect(old[0]).toBe(1);
  timers.advance(1);
  expect(old.length).toBe(0);
});

test("a process exits although versions are waiting to retire", async () => {
  const child = startProcess(
    async ({ plasmid, say }, name, directory) => {
      const store = plasmid.Store.open(name, { directory });
      const follower = store.follow<Float64Array>("n", { retireAfter: "1h" });
      const current = store.current<Float64Array>("n", { retireAfter: "1h" });
      for (const version of [1, 2]) {
        store.put(new Float64Array(10_000).fill(version), { name: "n", replace: true });
        say([current.value![0], (await follower.next()).value![0]]);
      }
    },
    freshStore().name,
    directory,
  );
  expect([await child.line(), await child.line(), await child.exited]).toEqual(["[1,1]", "[2,2]", 0]);
});
