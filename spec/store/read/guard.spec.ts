import { dlopen, ptr } from "bun:ffi";
import { afterAll, afterEach, beforeEach, expect, test } from "bun:test";
import { randomFillSync } from "node:crypto";
import { openSync, readFileSync, readSync, statSync } from "node:fs";
import { constants } from "node:os";
import { join } from "node:path";
import { SharedMap } from "../../../src/collections/index.ts";
import type { ObjectRef, Store } from "../../../src/index.ts";
import { outputOf } from "../../support/child-output.ts";
import { scaled } from "../../support/long.ts";
import {
  cleanUpAfterEach,
  collected,
  collectOnNode,
  directory,
  freshStore,
  leasedCount,
  ON_BUN,
  repetitions,
} from "../fresh.ts";
import { type Child, startProcess, startWorker } from "../process.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const COUNT = 20_000; // 80,000 bytes: 20 pages
/** From this size on, a further read gets a mapping instead of a copy. */
const MAPPED = 1 << 20;
const LIBC = readFileSync("/proc/self/maps", "utf8").match(/\S*(libc\.so\S*|ld-musl\S*)$/m)![0];
const libc = dlopen(LIBC, { memset: { args: ["ptr", "i32", "u64"], returns: "ptr" } }).symbols;

const warnings: string[] = [];
const listen = (warning: Error) => warnings.push(warning.message);
beforeEach(() => {
  warnings.length = 0;
  process.on("warning", listen);
});
afterEach(() => {
  process.removeListener("warning", listen);
});

/** The number of mappings with private copies of store pages, without those of views that were collected. */
function ownMappings(store: Store): number {
  store.stats();
  const { ino } = statSync(`${directory}/${encodeURIComponent(store.name)}.plasmid`);
  const lines = readFileSync("/proc/self/maps", "utf8").split("\n");
  return lines.filter(line => line.includes(` ${ino} `) && line.includes(" rw-p ")).length;
}

/** The other process of `seenElsewhere`. It serves all tests, and reopens the store for each request. */
let observer: Child | undefined;
afterAll(() => observer?.kill());

/** Returns a hash of each object, as another process sees it. */
async function seenElsewhere(store: Store, ...names: string[]): Promise<string[]> {
  observer ??= startProcess(async ({ plasmid, say, hear }, folder: string) => {
    for (let line = await hear(); line !== undefined; line = await hear()) {
      const [name, ...objects] = JSON.parse(line) as string[];
      const there = plasmid.Store.open(name!, { directory: folder, mustExist: true });
      const hashes = objects.map(object => there.lease<Uint8Array>(object).use(view => String(Bun.hash(view))));
      there.close();
      say(hashes);
    }
  }, directory).keep();
  observer.send(JSON.stringify([store.name, ...names]));
  return await observer.json<string[]>();
}

/** Runs a program in another process. Returns its output and how it ended. */
async function ran(code: string) {
  const child = Bun.spawn([process.execPath, "-e", code], { stdout: "pipe", stderr: "pipe" });
  const { stdout: out, stderr: err } = await outputOf(child);
  return { out, err, end: child.signalCode ?? child.exitCode };
}

const opened = (name: string, options = "") => `
  const { Store } = await import(${JSON.stringify(join(import.meta.dir, "..", "..", "..", "src", "index.ts"))});
  const store = Store.open(${JSON.stringify(name)}, { directory: ${JSON.stringify(directory)}, mustExist: true ${options} });`;

function hot(view: Int32Array): void {
  for (let i = 0; i < view.length; i++) view[i] = view[i]! * 3 + i;
}
for (let i = 0; i < 200; i++) hot(new Int32Array(5_000));

/** The offset of the first page border within the view, in bytes. */
function border(view: Int32Array): number {
  return 4096 - (ptr(view) % 4096);
}

const ways: Record<string, (view: Int32Array) => void> = {
  "code that runs once": view => new Function("view", "view[7] = 8;")(view),
  "hot code": hot,
  "TypedArray.set": view => view.set([1, 2, 3], 500),
  sort: view => view.sort(),
  reverse: view => view.reverse(),
  fill: view => view.fill(9),
  copyWithin: view => view.copyWithin(100, 5_000, 9_000),
  "Atomics.add": view => Atomics.add(view, 3, 4),
  "Atomics.compareExchange": view => Atomics.compareExchange(view, 11, view[11]!, 77),
  "a DataView": view => new DataView(view.buffer, view.byteOffset).setFloat64(40, Math.PI),
  "a page border": view => new DataView(view.buffer, view.byteOffset).setFloat64(border(view) - 3, Math.E),
  "the last element": view => {
    view[view.length - 1] = 5;
  },
  "a Buffer": view => void Buffer.from(view.buffer, view.byteOffset, 400).write("written", 9),
  "native code": view => void libc.memset(ptr(view), 0x11, BigInt(view.byteLength)),
};

for (const [way, write] of Object.entries(ways)) {
  test(`a write to a view changes neither the object nor other views (${way})`, async () => {
    const store = freshStore();
    const sealed = Int32Array.from({ length: COUNT }, (_, i) => (i * 7919) % 10_007);
    store.put(sealed, { name: "rows", pin: true });
    const rows = store.peek("rows") as Int32Array;
    const mine = sealed.slice();
    write(rows);
    // The border is elsewhere in a copy, so only the written bytes are compared.
    if (way === "a page border")
      expect(new DataView(rows.buffer, rows.byteOffset).getFloat64(border(rows) - 3)).toBe(Math.E);
    else {
      write(mine);
      expect(rows).toEqual(mine);
    }
    expect(store.peek("rows")).toEqual(sealed);
    expect(store.lease("rows").value).toEqual(sealed);
    expect(await seenElsewhere(store, "rows")).toEqual([String(Bun.hash(sealed))]);
    expect(warnings).toEqual([]);
    store.check();
  });
}

test("a native call that fills a view with random bytes does not change the object", () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(100_000));
  const view = store.peek(ref)!;
  randomFillSync(view);
  expect(view.some(byte => byte !== 0)).toBe(true);
  expect(store.peek(ref)!.every(byte => byte === 0)).toBe(true);
});

test("a system call that writes to a view fails with EFAULT before the first write by the program", () => {
  const store = freshStore();
  const view = store.peek(store.put(new Uint8Array(100_000)))!;
  const file = openSync("/dev/zero", "r");
  expect(() => readSync(file, view, 0, 10, 0)).toThrow("EFAULT");
  view[50] = 1;
  expect(readSync(file, view, 0, 100, 0)).toBe(100);
  expect(view[50]).toBe(0);
});

test("each get returns the sealed bytes, whatever was written to earlier views", async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(MAPPED).fill(1));
  const views = Array.from({ length: 20 }, (_, turn) => {
    const view = store.peek(ref)!;
    expect(view[turn]).toBe(1);
    expect(view[99_999]).toBe(1);
    view[turn] = 2;
    view[99_999] = turn;
    return view;
  });
  views.forEach((view, turn) => {
    expect([view[turn], view[turn + 1], view[99_999]]).toEqual([2, 1, turn]);
  });
  expect(ownMappings(store)).toBe(20);
  views.length = 0;
  expect(await collected(() => ownMappings(store) === 0)).toBe(true);
  expect(store.peek(ref)![0]).toBe(1);
  store.check();
});

test('with readonly: "trap", reads share their addresses, but not their buffers', () => {
  const store = freshStore({ readonly: "trap" });
  const map = store.peek(store.put(SharedMap.from([["a", new Uint8Array(100_000)]])))!;
  const ref = store.put(new Uint8Array(100_000));
  for (const read of [() => store.peek(ref)!, () => map.get("a")!]) {
    const [a, b] = [read(), read()];
    expect([ptr(a) === ptr(b), a.buffer === b.buffer]).toEqual([true, false]);
  }
});

test("thousands of written pages of a view are one mapping, and their memory is freed with the view", async () => {
  const store = freshStore({ capacity: "160MiB" });
  const bytes = 48 << 20;
  const draft = store.allocateUnsafe(Uint8Array, bytes, { name: "large" });
  const hash = Bun.hash(draft.view.fill(3));
  const ref = draft.seal();
  const pages = bytes / 4096;
  const rss = () => Number(readFileSync("/proc/self/status", "utf8").match(/RssAnon:\s+(\d+)/)![1]);
  let view: Uint8Array | undefined = store.peek(ref)!;
  const before = rss();
  // The writes jump between distant pages.
  for (let i = 0; i < pages; i++) view[((i * 7919) % pages) * 4096] = i & 127;
  expect(ownMappings(store)).toBe(1);
  expect(rss() - before).toBeGreaterThan((bytes / 1024) * 0.9);
  let wrong = 0;
  for (let i = 0; i < pages; i++) {
    const at = ((i * 7919) % pages) * 4096;
    if (view[at] !== (i & 127) || view[at + 1] !== 3) wrong++;
  }
  expect(wrong).toBe(0);
  expect(Bun.hash(store.peek(ref)!)).toBe(hash);
  view = undefined;
  expect(await collected(() => ownMappings(store) === 0)).toBe(true);
  expect(rss() - before).toBeLessThan((bytes / 1024) * 0.3);
});

test("a program can write to views of thousands of objects, and their memory is freed afterwards", async () => {
  const store = freshStore({ capacity: "160MiB" });
  const refs = Array.from({ length: 3_000 }, (_, i) => store.put(new Uint8Array(40_000).fill(i & 127)));
  let views = refs.map(ref => store.peek(ref)!);
  views.forEach((view, i) => {
    view[i] = 200;
  });
  expect(views.every((view, i) => view[i] === 200)).toBe(true);
  expect(refs.every((ref, i) => store.peek(ref)![i] === (i & 127))).toBe(true);
  views = [];
  // The collector reads the stack, where a few views may still look alive.
  expect(await collected(() => ownMappings(store) < 30)).toBe(true);
  store.check();
});

test("written views of many objects count towards the limit for mappings, so further reads are copies", async () => {
  const store = freshStore({ capacity: "448MiB" });
  // The objects in between keep the kernel from merging the mappings.
  const refs = Array.from({ length: 4_400 }, () => [
    store.put(new Uint8Array(33_000)),
    store.allocateUnsafe(Uint8Array, 33_000).seal(),
  ]);
  const large = store.put(new Uint8Array(MAPPED));
  let views = refs.map(([ref]) => store.peek(ref!)!.fill(1, 0, 1));
  expect(ownMappings(store)).toBeLessThanOrEqual(4_096);
  expect(views.every(view => view[0] === 1 && view[1] === 0)).toBe(true);
  expect([store.peek(refs.at(-1)![0]!)![0], store.peek(large)!.fill(2)[0], store.peek(large)![0]]).toEqual([0, 2, 0]);
  views = [];
  expect(await collected(() => ownMappings(store) < 30)).toBe(true);
  // Reads are views again.
  const before = ownMappings(store);
  views = refs.slice(0, 100).map(([ref]) => store.peek(ref!)!.fill(1, 0, 1));
  expect([ownMappings(store) - before > 60, views.length]).toEqual([true, 100]);
  store.check();
}, 60_000);

/** Writes to `count` views of one object. `good`: each had the sealed bytes before, and the written ones afterwards. */
function written(store: Store, ref: ObjectRef<Uint8Array>, count: number) {
  const sealed = store.peek(ref)!.slice();
  const views: Uint8Array[] = [];
  let good = 0;
  for (let i = 0; i < count; i++) {
    const view = store.peek(ref)!;
    if (view[7] === sealed[7] && view.at(-1) === sealed.at(-1)) good++;
    view[7] = 100 + (i % 100);
    views.push(view);
  }
  if (views.every((view, i) => view[7] === 100 + (i % 100))) good++;
  return { views, good: good === count + 1 };
}

test("when unused views exhaust the limit for mappings, a get collects them", async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(MAPPED).fill(1));
  expect(written(store, ref, 3_300).good).toBe(true);
  await Bun.sleep(0); // leaves no reference to the views on the stack
  expect(written(store, ref, 700).good).toBe(true);
  expect(ownMappings(store)).toBeLessThan(3_600);
  expect(await collected(() => ownMappings(store) < 30)).toBe(true);
  store.check();
}, 60_000);

test("when views in use exhaust the limit for mappings, gets return copies, and other stores still open", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const ref = store.put(new Uint8Array(MAPPED).fill(1), { name: "held" });
  const rows = store.put({ a: new Float64Array(9_000).fill(2), ref, b: new Float64Array(9_000).fill(3) });
  const clean = store.peek(rows)! as { a: Float64Array };
  let held: Uint8Array[] | undefined;
  const { views, good } = written(store, ref, 3_400);
  held = views;
  expect(good).toBe(true);
  store.getSync(ref)[7] = 2;
  expect([(await store.get(ref))[7], (store.peek("held") as Uint8Array)[7], store.lease(ref).value[7]]).toEqual([
    1, 1, 1,
  ]);
  // An object with a ref in it is read in place first, and then as a copy.
  clean.a[0] = 5;
  const copied = store.peek(rows)!;
  expect([copied.a[0], copied.b[8_999], store.peek(copied.ref)![7]]).toEqual([2, 3, 1]);
  expect(freshStore().peek("nothing")).toBeUndefined();
  expect(held.length).toBe(3_400);
  held = undefined;
  views.length = 0;
  expect(await collected(() => ownMappings(store) < 30)).toBe(true);
  store.check();
}, 60_000);

test("at the limit for mappings, an object larger than the store can be read and drafted", async () => {
  const store = freshStore({ capacity: "2MiB", spill: spillFolder() });
  const ref = store.put(new Uint8Array(MAPPED).fill(1));
  const large = store.put(new Uint8Array(3 << 20).fill(7));
  const { views, good } = written(store, ref, 3_340);
  expect(good).toBe(true);
  const one = await store.get(large);
  const two = store.peek(large)!;
  one[5] = two[6] = 1;
  expect([one[6], two[5], store.getSync(large)[5], (await store.get(large)).at(-1)]).toEqual([7, 7, 7, 7]);
  using made = store.allocate(Uint8Array, 3 << 20);
  expect(views.length).toBe(3_340);
  expect(made.view.length).toBe(3 << 20);
  store.check();
}, 60_000);

test("repeated reads, writes and releases of views leak no memory", async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(MAPPED).fill(1));
  const mappings = () => readFileSync("/proc/self/maps", "utf8").split("\n").length;
  const cycle = () =>
    store.lease(ref).use(one =>
      store.lease(ref).use(two => {
        one[7] = 2;
        two[7] = 3;
        return store.lease(ref).use(three => three[7] === 1 && one[8] === 1);
      }),
    );
  expect(cycle()).toBe(true);
  const before = mappings();
  let good = 0;
  for (let i = 0; i < repetitions(scaled(1000, 10_000)); i++) if (cycle()) good++;
  expect(good).toBe(repetitions(scaled(1000, 10_000)));
  if (!ON_BUN) await collected(() => leasedCount(store) === 0);
  expect(ownMappings(store)).toBe(0);
  // The runtime adds mappings of its own, and those of earlier tests may still be going away.
  expect(mappings() - before).toBeLessThan(100);
  expect(store.stats()).toMatchObject({ leases: 0 });
  store.check();
}, 60_000);

test("Atomics.wait refuses a view, and Atomics.notify wakes no thread", () => {
  const store = freshStore();
  const ref = store.put(new Int32Array(COUNT).fill(6));
  const view = store.peek(ref)!;
  expect(() => Atomics.wait(view, 0, 6, 1)).toThrow(TypeError);
  expect(Atomics.notify(view, 0)).toBe(0);
  expect(ownMappings(store)).toBe(0);
});

for (const [where, step] of [
  ["the same pages", 1],
  ["pages of its own", 1_024],
] as const) {
  test(`Workers can write to transferred views concurrently, each to ${where}, without changing the object`, async () => {
    const store = freshStore();
    const ref = store.put(new Int32Array(COUNT).fill(4), { name: "given" });
    // The Workers open no store, but the pages are still private. Each Worker writes to every other step.
    const workers = [0, 1].map(self =>
      startWorker(
        async ({ say, hear }, self: number, step: number) => {
          const [view, gate] = (await hear()) as unknown as [Int32Array, Int32Array];
          Atomics.add(gate, 0, 1);
          while (Atomics.load(gate, 0) < 2);
          for (let i = 0; i < view.length; i++) if (Math.floor(i / step) % 2 === self) view[i] = 10 + self;
          const isRight = (value: number, i: number) => value === (Math.floor(i / step) % 2 === self ? 10 + self : 4);
          say(view.every(isRight));
          await hear();
        },
        self,
        step,
      ),
    );
    const gate = new Int32Array(new SharedArrayBuffer(4));
    // In a function, because on Node.js even the detached buffer retains the lease.
    workers.forEach(worker => {
      const { value } = store.lease(ref);
      worker.send([value, gate], [value.buffer]);
    });
    for (const worker of workers) expect(await worker.next<boolean>()).toBe(true);
    expect(store.peek(ref)!.every(value => value === 4)).toBe(true);
    expect(await seenElsewhere(store, "given")).toEqual([String(Bun.hash(new Int32Array(COUNT).fill(4)))]);
    for (const worker of workers) await worker.end();
    expect(await collected(() => ownMappings(store) === 0)).toBe(true);
    store.check();
  });
}

test("when two threads write to their views of the same objects concurrently, each sees only its own writes", async () => {
  const store = freshStore();
  const objects = scaled(20, 60);
  const refs = Array.from({ length: objects }, (_, i) => store.put(new Int32Array(COUNT), { name: `o${i}` }));
  const worker = startWorker(
    async ({ plasmid, say, hear }, name: string, folder: string, count: number) => {
      using there = plasmid.Store.open(name, { directory: folder, mustExist: true });
      const views = Array.from({ length: count }, (_, i) => there.peek(`o${i}`) as Int32Array);
      const gate = (await hear()) as unknown as Int32Array;
      for (let o = 0; o < count; o++) {
        Atomics.add(gate, 0, 1);
        while (Atomics.load(gate, 0) < 2 * (o + 1));
        for (let i = 1; i < views[o]!.length; i += 2) views[o]![i] = i;
      }
      // The other thread may still be writing to the last object.
      await hear();
      say(views.every(view => view.every((value, i) => value === (i % 2 === 1 ? i : 0))));
      await hear();
    },
    store.name,
    directory,
    objects,
  );
  const views = refs.map(ref => store.peek(ref)!);
  const gate = new Int32Array(new SharedArrayBuffer(4));
  worker.send(gate);
  for (let o = 0; o < objects; o++) {
    Atomics.add(gate, 0, 1);
    while (Atomics.load(gate, 0) < 2 * (o + 1));
    for (let i = 0; i < COUNT; i += 2) views[o]![i] = i;
  }
  worker.send("written");
  expect(await worker.next<boolean>()).toBe(true);
  expect(views.every(view => view.every((value, i) => value === (i % 2 === 0 ? i : 0)))).toBe(true);
  expect(refs.every(ref => store.peek(ref)!.every(value => value === 0))).toBe(true);
  await worker.end();
});

test("a write of a Worker to its own view does not change the object", async () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(50_000).fill(4), { name: "theirs" });
  const worker = startWorker(
    ({ plasmid, say }, name: string, folder: string) => {
      using there = plasmid.Store.open(name, { directory: folder, mustExist: true });
      const view = there.peek("theirs") as Uint8Array;
      view.fill(5);
      say([view[0], (there.peek("theirs") as Uint8Array)[0]]);
    },
    store.name,
    directory,
  );
  expect(await worker.next<number[]>()).toEqual([5, 4]);
  expect(store.peek(ref)![0]).toBe(4);
  await worker.end();
});

test("a view on reused memory shows the sealed bytes of the new object", async () => {
  const store = freshStore({ capacity: "1MiB", privateViews: 0 });
  let old: ObjectRef<Uint8Array> | undefined = store.put(new Uint8Array(600_000).fill(1));
  let view: Uint8Array | undefined = store.peek(old)!;
  view.fill(2);
  store.free(old);
  old = undefined;
  expect(() => store.put(new Uint8Array(600_000))).toThrow();
  expect(view[5]).toBe(2);
  view = undefined;
  expect(await collected(() => leasedCount(store) === 0)).toBe(true);
  const child = startProcess(
    ({ plasmid, say }, name: string, folder: string) => {
      using there = plasmid.Store.open(name, { directory: folder, mustExist: true });
      there.put(new Uint8Array(600_000).fill(3), { name: "new", pin: true });
      say("put");
    },
    store.name,
    directory,
  );
  await child.line();
  expect((store.peek("new") as Uint8Array).every(byte => byte === 3)).toBe(true);
  await child.exited;
});

test("releasing a lease frees the written pages of its view", () => {
  const store = freshStore();
  const ref = store.put(new Uint8Array(50_000));
  store.lease(ref).use(view => {
    view.fill(1);
    expect(ownMappings(store)).toBe(1);
  });
  collectOnNode();
  expect(ownMappings(store)).toBe(0);
  expect(store.peek(ref)![0]).toBe(0);
  expect(store.stats().tokens).toBe(2);
});

test("a write to a copied value does not change the object", () => {
  const store = freshStore();
  const draft = store.allocate(Uint8Array, 1_000);
  const ref = draft.seal();
  const [one, two] = [store.peek(ref)!, store.lease(ref).value];
  one[0] = two[0] = 1;
  expect(store.peek(ref)![0]).toBe(0);
});

test('with readonly: "trap", a write terminates the process with an error that names the object', async () => {
  const store = freshStore();
  const ref = store.put(new Float64Array(10_000).fill(7), { name: "rows" });
  const { out, err, end } = await ran(`${opened(store.name, ', readonly: "trap"')}
    const rows = store.peek("rows");
    const mine = rows.slice();
    mine[5] = 1;
    console.log(mine[5], rows[5]);
    rows[5] = 1;
    console.log("survived");`);
  expect(out).toBe("1 7\n");
  expect(end).not.toBe(0);
  expect(err).toContain('"rows"');
  expect(err).toContain(".slice()");
  expect(store.peek(ref)![5]).toBe(7);
  store.check();
});

const crash = `
  const { dlopen } = require("bun:ffi");
  dlopen(${JSON.stringify(LIBC)}, { memset: { args: ["u64", "i32", "u64"], returns: "u64" } }).symbols.memset(64n, 1, 8n);`;

test("a memory fault outside of all stores terminates the process as it would without a store", async () => {
  const store = freshStore();
  store.put(new Uint8Array(50_000), { name: "rows", pin: true });
  const without = await ran(crash);
  const beside = await ran(`${opened(store.name)} store.peek("rows")[3] = 1; ${crash}`);
  expect(beside.end).toBe(without.end);
  if (process.versions.bun === undefined) expect(beside.end).toBe("SIGSEGV");
  else for (const { err } of [without, beside]) expect(err).toContain("Segmentation fault at address 0x40");
});

// (module (memory 1) (func (export "at") (param i32) (result i32) (i32.load (local.get 0))))
const wasm = `new WebAssembly.Instance(new WebAssembly.Module(new Uint8Array([0, 97, 115, 109, 1, 0, 0, 0, 1, 6, 1, 96, 1, 127, 1,
  127, 3, 2, 1, 0, 5, 3, 1, 0, 1, 7, 6, 1, 2, 97, 116, 0, 0, 10, 9, 1, 7, 0, 32, 0, 40, 2, 0, 11]))).exports.at`;
const outOfBounds = `try { at(-8); } catch (error) { console.log(error.constructor.name); }`;

for (const first of [true, false]) {
  test(`WebAssembly still handles its own faults if it was compiled ${first ? "before" : "after"} the store is opened`, async () => {
    const store = freshStore();
    store.put(new Uint8Array(50_000), { name: "rows", pin: true });
    const make = `const at = ${wasm}; for (let i = 0; i < 100_000; i++) at(i & 1023); ${outOfBounds}`;
    const { out, err, end } = await ran(`${first ? make : ""} ${opened(store.name)} const rows = store.peek("rows");
      rows[3] = 1; ${first ? "" : make} ${outOfBounds} store.peek("rows")[4] = 5; console.log(rows[3], rows[4]);`);
    expect({ out, end, err: err.includes("panic") }).toEqual({
      out: "RuntimeError\nRuntimeError\n1 0\n",
      end: 0,
      err: false,
    });
  });
}

test("a write through a view completes although the program listens to SIGSEGV", async () => {
  const store = freshStore();
  store.put(new Float64Array(10_000).fill(7), { name: "rows" });
  // The runtime's own handler returns at once. With that handler alone, the write would fault again and again.
  const { out } = await ran(`${opened(store.name)}
    process.on("SIGSEGV", () => {});
    const rows = store.peek("rows");
    rows[5] = 1;
    console.log(rows[5], store.peek("rows")[5]);
    process.exit(0);`);
  expect(out).toBe("1 7\n");
});

test("a write through a view completes after the program has stopped listening to SIGSEGV", async () => {
  const store = freshStore();
  store.put(new Float64Array(10_000).fill(7), { name: "rows" });
  // Meanwhile, the core replaces the runtime's handler. The runtime then restores the core's handler without its flags.
  const { out } = await ran(`${opened(store.name)}
    const { dlopen } = require("bun:ffi");
    const { sigaction } = dlopen(${JSON.stringify(LIBC)}, { sigaction: { args: ["i32", "ptr", "ptr"] } }).symbols;
    const handler = (action = new BigUint64Array(32)) => (sigaction(${constants.signals.SIGSEGV}, null, action), action[0]);
    const coreHandler = handler();
    const listener = () => {};
    process.on("SIGSEGV", listener);
    while (handler() !== coreHandler) await Bun.sleep(10);
    process.off("SIGSEGV", listener);
    const rows = store.peek("rows");
    rows[5] = 1;
    console.log(rows[5], store.peek("rows")[5]);
    process.exit(0);`);
  expect(out).toBe("1 7\n");
});
