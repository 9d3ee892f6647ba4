import { expect, test } from "bun:test";
import { constants, readFileSync, renameSync } from "node:fs";
import { open } from "node:fs/promises";
import {
  AbortedError,
  type ObjectRef,
  type OpenOptions,
  SpillError,
  type Store,
  StoreClosedError,
  TimedOutError,
} from "../../../src/index.ts";
import { cleanUpAfterEach, collected, freshName, freshStore, sameStore } from "../fresh.ts";
import { filesIn, removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const { O_WRONLY, O_NONBLOCK } = constants;
const CAPACITY = 2 ** 20;

function numbers(seed: number, words = 10_000): Float64Array<ArrayBuffer> {
  const array = new Float64Array(words);
  for (let i = 0; i < words; i++) array[i] = seed * 1e6 + i;
  return array;
}

function spilling(options: OpenOptions = {}): { store: Store; root: string } {
  const root = spillFolder();
  return { store: freshStore({ capacity: CAPACITY, spill: root, ...options }, freshName()), root };
}

/** Puts objects. Most of them, the first ones, are then on disk. */
function fill(store: Store, count = 60): ObjectRef<Float64Array>[] {
  const refs = Array.from({ length: count }, (_, i) => store.put(numbers(i), { name: `n/${i}` }));
  expect(store.stats().spilled).toBeGreaterThan(count / 2);
  return refs;
}

/** Creates files that never answer: opening one waits for a writer. `answer` lets that open finish without data. */
function deafFiles(root: string): { answer(): Promise<void>; mend(): void } {
  const files = filesIn(root);
  for (const file of files) {
    renameSync(file, `${file}.aside`);
    expect(Bun.spawnSync(["mkfifo", file]).exitCode).toBe(0);
  }
  return {
    async answer() {
      for (const file of files) {
        // The open fails if no process has the file open for reading.
        const handle = await open(file, O_WRONLY | O_NONBLOCK).catch(() => undefined);
        await handle?.close();
      }
    },
    mend() {
      for (const file of files) renameSync(`${file}.aside`, file);
    },
  };
}

test("a get of an object on disk blocks no other call, and can time out or be aborted", async () => {
  const { store, root } = spilling();
  const refs = fill(store);
  const other = sameStore(store);
  const files = deafFiles(root);
  const controller = new AbortController();
  const aborted = store.get(refs[0]!, { signal: controller.signal }).catch(error => error);
  const late = store.get(["n/1", refs[2]!], { timeout: 50 }).catch(error => error);
  const failing = other.get(refs[0]!).catch(error => error);
  let turns = 0;
  for (; turns < 20; turns++) await Bun.sleep(1);
  expect(await store.get(store.put("in memory"))).toBe("in memory");
  expect(await late).toBeInstanceOf(TimedOutError);
  controller.abort();
  expect(await aborted).toBeInstanceOf(AbortedError);
  // The loop answers until the last read request has ended.
  let error: unknown;
  void failing.then(why => {
    error = why;
  });
  for (turns = 0; error === undefined && turns < 1000; turns++) {
    await files.answer();
    await Bun.sleep(1);
  }
  expect(error).toBeInstanceOf(SpillError);
  files.mend();
  for (let i = 0; i < 3; i++) expect(await store.get(refs[i]!)).toEqual(numbers(i));
  store.check();
});

test("another thread verifies an oversize object, once for all gets", async () => {
  const { store, root } = spilling();
  const value = numbers(1, CAPACITY / 4);
  const ref = store.put(value, { name: "large" });
  const files = deafFiles(root);
  const failing = store.get("large").catch(error => error);
  let error: unknown;
  void failing.then(why => {
    error = why;
  });
  await Bun.sleep(5);
  expect(error).toBeUndefined();
  for (let turns = 0; error === undefined && turns < 1000; turns++) {
    await files.answer();
    await Bun.sleep(1);
  }
  expect(error).toBeInstanceOf(SpillError);
  files.mend();
  const views = await Promise.all([store.get(ref), store.get<Float64Array>("large"), store.get(ref)]);
  for (const view of views) expect(view).toEqual(value);
  // Further reads map the file again, without reading it.
  const bytesRead = () => Number(readFileSync("/proc/self/io", "utf8").match(/rchar: (\d+)/)![1]);
  const before = bytesRead();
  const further = [await store.get(ref), store.getSync(ref)];
  expect(bytesRead() - before).toBeLessThan(value.byteLength);
  expect(further).toEqual([value, value]);
  expect(views.length).toBe(3);
});

test("more concurrent gets than there are read requests return the right objects", async () => {
  const { store } = spilling({ capacity: 4 * CAPACITY });
  const refs = fill(store, 300);
  const other = sameStore(store);
  const sums = await Promise.all(
    Array.from({ length: 300 }, async (_, i) => {
      const from = i % 2 === 0 ? store : other;
      const at = (i * 77) % 300;
      const value = await from.get<Float64Array>(i % 3 === 0 ? `n/${at}` : refs[at]!);
      return value[0] === at * 1e6 && value[9_999] === at * 1e6 + 9_999;
    }),
  );
  expect(sums.every(Boolean)).toBe(true);
  // The objects of a list are read together, so they must fit together.
  const list = await store.get(refs.slice(0, 30));
  expect(list.every((value, i) => value[9_999] === i * 1e6 + 9_999)).toBe(true);
  store.check();
});

test("closing a store during gets from disk stops them, and leaves nothing leased", async () => {
  const { store } = spilling();
  const refs = fill(store);
  const other = sameStore(store);
  const gets = refs.slice(0, 20).map(ref => other.get(ref).catch(error => error));
  other.close();
  for (const end of await Promise.all(gets)) {
    if (!(end instanceof Float64Array)) expect(end).toBeInstanceOf(StoreClosedError);
  }
  gets.length = 0;
  for (const ref of refs) store.free(ref);
  expect(await collected(() => store.stats().used === 0, 200)).toBe(true);
  store.check();
});
