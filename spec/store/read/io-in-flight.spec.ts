// Bun refuses to detach a buffer that I/O is using, and Node.js does not. The guarantees are the same.

import { afterAll, expect, test } from "bun:test";
import { randomBytes, randomFill } from "node:crypto";
import { closeSync, openSync, read, readSync, write, writeSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { deflate, inflateSync } from "node:zlib";
import { type Draft, DraftBusyError, type Store } from "../../../src/index.ts";
import { putFiller } from "../../support/filler.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, collected, freshStore, leasedCount } from "../fresh.ts";

cleanUpAfterEach();

const folder = temporaryFolder("io");
afterAll(() => folder[Symbol.dispose]());

let pipes = 0;

/** I/O on a named pipe stays in flight until the test uses the other end. */
function openPipe(): { fd: number } & Disposable {
  const path = join(folder.path, `pipe-${pipes++}`);
  Bun.spawnSync(["mkfifo", path]);
  const fd = openSync(path, "r+");
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}

function trySeal(draft: Draft<Uint8Array<ArrayBuffer>>) {
  try {
    return draft.seal();
  } catch (error) {
    expect(error).toBeInstanceOf(DraftBusyError);
    return undefined;
  }
}

const isAll = (view: Uint8Array, value: number) => view.length > 0 && view.every(byte => byte === value);

/** Writes into all free space. */
function overwrite(store: Store): void {
  for (let i = 0; i < 40; i++) putFiller(store, new Uint8Array(1_000_000).fill(99));
}

// The largest is more than a sixth of the store, which the core treats differently.
const SIZES = [100, 100_000, 1_000_000, 4_000_000];

test.each(SIZES)("a read that ends after the seal does not change an object of %d bytes", async bytes => {
  const store = freshStore();
  using pipe = openPipe();
  const draft = store.allocateUnsafe(Uint8Array, bytes);
  const reading = promisify(read)(pipe.fd, draft.view.fill(1), 0, 50, null);
  const ref = trySeal(draft);
  const early = ref && store.peek(ref)!;
  writeSync(pipe.fd, new Uint8Array(50).fill(2));
  await Promise.allSettled([reading]);
  if (ref === undefined) expect(store.peek(draft.seal())![0]).toBe(2);
  else expect([isAll(early!, 1), isAll(store.peek(ref)!, 1)]).toEqual([true, true]);
  store.check();
});

test.each(SIZES)("a thread that fills a draft of %d bytes does not change the sealed object", async bytes => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, bytes);
  const fillings = Array.from({ length: 8 }, () => promisify(randomFill)(draft.view));
  const early = store.peek(trySeal(draft) ?? (await Promise.all(fillings).then(() => draft.seal())))!;
  const sealed = early.slice();
  await Promise.allSettled(fillings);
  expect([Buffer.compare(early, sealed), Buffer.compare(store.peek(draft.ref)!, sealed)]).toEqual([0, 0]);
});

test.each(SIZES)("a read into an abandoned draft of %d bytes changes no other object", async bytes => {
  const store = freshStore();
  using pipe = openPipe();
  const begin = () => {
    using draft = store.allocateUnsafe(Uint8Array, bytes);
    return promisify(read)(pipe.fd, draft.view, 0, 50, null);
  };
  const reading = begin();
  await collected(() => false, 3);
  const refs = Array.from({ length: 2 }, () => store.put(new Uint8Array(bytes).fill(7)));
  writeSync(pipe.fd, new Uint8Array(50).fill(2));
  await Promise.allSettled([reading]);
  expect(refs.map(ref => isAll(store.peek(ref)!, 7))).toEqual([true, true]);
  store.check();
});

/** Starts to write a view into a pipe. The returned function reads it back, and resolves with what has arrived. */
function startWriting(fd: number, view: Uint8Array): () => Promise<Uint8Array> {
  const arrived = new Uint8Array(view.length);
  // The result refers to the view.
  const writing = promisify(write)(fd, view).then(() => undefined);
  return async () => {
    for (let at = 0; at < arrived.length;) at += readSync(fd, arrived, at, arrived.length - at, null);
    await writing;
    return arrived;
  };
}

test("a write that outlasts a lease sends the object's bytes", async () => {
  const store = freshStore();
  using pipe = openPipe();
  const ref = store.put(new Uint8Array(1_000_000).fill(5));
  const finish = store.lease(ref).use(view => startWriting(pipe.fd, view));
  store.free(ref);
  await collected(() => false, 3);
  overwrite(store);
  expect(isAll(await finish(), 5)).toBe(true);
  expect(await collected(() => leasedCount(store) === 0)).toBe(true);
});

test("a write that outlasts the retirement of a version sends its bytes", async () => {
  const store = freshStore();
  using pipe = openPipe();
  const publish = (value: number) =>
    store.put(new Uint8Array(1_000_000).fill(value), { name: "v", replace: true, pin: "name" })[Symbol.dispose]();
  publish(5);
  const current = store.current<Uint8Array>("v", { retireAfter: 1 });
  const finish = startWriting(pipe.fd, current.value!);
  publish(6);
  await until(() => current.value![0] === 6);
  await Bun.sleep(50);
  overwrite(store);
  expect(isAll(await finish(), 5)).toBe(true);
});

test("a version that is retired during unrelated I/O is detached and freed once that has ended", async () => {
  const store = freshStore({ gc: "never" });
  using pipe = openPipe();
  const reading = promisify(read)(pipe.fd, new Uint8Array(1), 0, 1, null);
  const publish = () =>
    store.put(new Uint8Array(1_000_000), { name: "v", replace: true, pin: "name" })[Symbol.dispose]();
  publish();
  const current = store.current<Uint8Array>("v", { retireAfter: 1, unsafeReuse: true });
  const old = current.value!;
  publish();
  await until(() => current.value !== old);
  await Bun.sleep(50);
  writeSync(pipe.fd, "x");
  await reading;
  await until(() => store.stats().used < 1_500_000);
  expect(old.length).toBe(0);
});

test("zlib gets all bytes of a view whose lease has ended or whose draft was sealed", async () => {
  const store = freshStore();
  // Random bytes take many steps, each of which reads the view again.
  const bytes = randomBytes(1_000_000);
  const compress = promisify(deflate);
  const lease = store.lease(store.put(bytes));
  const results = [compress(lease.value)];
  lease.release();
  for (const length of [100_000, 1_000_000]) {
    using draft = store.allocate(Uint8Array, length);
    draft.view.set(bytes.subarray(0, length));
    results.push(compress(draft.view));
    trySeal(draft);
  }
  const copies = (await Promise.all(results)).map(result => inflateSync(result));
  expect(copies.map(copy => copy.equals(bytes.subarray(0, copy.length)) && copy.length)).toEqual([1e6, 1e5, 1e6]);
});

test("a synchronous loop of puts, gets and disposals does not fill the store while I/O is in flight", async () => {
  const store = freshStore();
  using pipe = openPipe();
  const reading = promisify(read)(pipe.fd, new Uint8Array(1), 0, 1, null);
  for (let i = 0; i < 60; i++) {
    using draft = store.allocateUnsafe(Uint8Array, 1_000_000);
    draft.view[0] = i;
    using ref = draft.seal();
    expect([store.lease(ref).use(view => view[0]), store.getSync(ref)[0]]).toEqual([i, i]);
  }
  writeSync(pipe.fd, "x");
  await reading;
});
