import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { readdirSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { SharedMap } from "../../../src/collections/index.ts";
import { type ObjectRef, Store, StoreFullError } from "../../../src/index.ts";
import { sweepStores } from "../../../src/store/admin/sweep.ts";
import { Pool, type PoolOptions } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { cleanUpAfterEach, collected, directory, freshName } from "../../store/fresh.ts";
import { Child, startProcess } from "../../store/process.ts";
import { filesIn, removeFoldersAfterEach, spillFolder } from "../../store/spill-folder.ts";
import { ownTimeouts } from "../../support/timeouts.ts";
import { until } from "../../support/until.ts";
import { eachFrame, echo, frames, Resizer, resize, slowResize, throwLarge } from "../burst-tasks.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const MIB = 2 ** 20;
const { TMPDIR } = process.env;
let temporary: string;
let spare: string;

beforeEach(() => {
  [temporary, spare] = [spillFolder(), spillFolder()];
  process.env.TMPDIR = temporary;
});
afterEach(() => {
  if (TMPDIR === undefined) delete process.env.TMPDIR;
  else process.env.TMPDIR = TMPDIR;
});

const open = (options?: PoolOptions) =>
  Pool.open(freshName(), { capacity: 8 * MIB, lifetime: "last-close", directory, workers: 1, ...options });
const overflowDirectories = () => readdirSync(temporary).filter(name => name.includes(".plasmid."));
const overflowFiles = () => filesIn(...overflowDirectories().map(name => join(temporary, name)));
const indexes = (length: number) => Array.from({ length }, (_, i) => i);

/** Returns refs to more results than the store holds. */
async function overflow(pool: Pool, count = 12): Promise<ObjectRef<Uint8Array>[]> {
  const refs = indexes(count).map(i => resize.with({ pool }).submit(Uint8Array.of(i), MIB));
  await pool.store.wait(refs);
  return refs;
}

const lastBytes = (store: Store, refs: ObjectRef<Uint8Array>[]) => refs.map(ref => store.getSync(ref).at(-1));

describe.each([1, 0])("with %d workers", workers => {
  test("results that the caller keeps overflow to private files, which go with them", async () => {
    await using pool = await open({ workers });
    const refs = await overflow(pool);
    expect(lastBytes(pool.store, refs)).toEqual(indexes(12));
    const files = overflowFiles();
    expect(files.length).toBeGreaterThanOrEqual(5);
    expect([statSync(files[0]!).mode & 0o777, statSync(dirname(files[0]!)).mode & 0o777]).toEqual([0o600, 0o700]);
    for (const ref of refs) ref[Symbol.dispose]();
    expect(await collected(() => pool.store.stats().spilled === 0)).toBe(true);
    await until(() => overflowFiles().length === 0);
    pool.store.check();
  });

  test("arguments and results may exceed the whole store", async () => {
    await using pool = await open({ workers });
    await using resizer = await Resizer.create();
    const large = new Uint8Array(9 * MIB).fill(7);
    const results = [
      await pool.run(resize, large, 10 * MIB),
      await pool.get(resize.submit(large, 10 * MIB)),
      await resizer.resize(large, 10 * MIB),
      ...(await pool.map(echo, [new Uint8Array(10 * MIB).fill(7)])),
    ] as Uint8Array[];
    for await (const ref of frames.submit(2, 10 * MIB)) results.push((await pool.get(ref)).map(() => 7));
    expect(results.map(bytes => [bytes.length, bytes.at(-1)])).toEqual(Array(6).fill([10 * MIB, 7]));
  });
});

test.each([
  [20_480, 700],
  [3000, 1500],
])(
  "results of %d bytes that the caller keeps share files, and stay readable",
  async (bytes, count) => {
    await using pool = await open({ capacity: 4 * MIB, workers: 2 });
    const pinned = pool.store.put(new Uint8Array(MIB), { pin: true });
    const refs: ObjectRef<Uint8Array>[] = [];
    while (refs.length < count) {
      refs.push(await resize.submitAsync(Uint8Array.of(refs.length), bytes));
      await pool.store.wait([refs.at(-1)!]);
    }
    expect(overflowFiles().length).toBeWithin(1, count / 8);
    const expected = indexes(count).map(i => i % 256);
    expect((await pool.store.get(refs)).map(value => value.at(-1))).toEqual(expected);
    expect(lastBytes(pool.store, refs)).toEqual(expected);
    expect(await pool.run(slowResize, refs[1]!, 0)).toBe(1);
    expect([...pool.store.objects()].find(({ ref }) => ref === `${pinned}`)?.state).toBe("sealed");
    pool.store.check();
  },
  60_000,
);

test("an error keeps its cause in a full store", async () => {
  await using pool = await open();
  const { cause } = await pool.run(throwLarge, 9 * MIB).catch(error => error);
  expect(cause.data).toHaveLength(9 * MIB);
});

test("the parts of a collection overflow too", async () => {
  await using pool = await open({ capacity: 2 * MIB });
  const map = SharedMap.from(indexes(30_000).map(i => [`key ${i}`, `${i}`.repeat(20)] as const));
  for (const copy of [await pool.run(echo, map), await pool.get(echo.submit(map))])
    expect((copy as typeof map).get("key 29999")).toBe("29999".repeat(20));
});

test("the first overflow warns with a capacity that avoids it", async () => {
  const warnings: string[] = [];
  const listener = ({ code, message }: Error & { code?: string }) =>
    code === "PLASMID_OVERFLOW" && warnings.push(message);
  process.on("warning", listener);
  try {
    await using small = await open({ workers: 0 });
    await overflow(small);
    const capacity = /A capacity of at least (.*?) would/.exec(warnings[0]!)![1]!.replace(" ", "");
    await using large = await open({ workers: 0, capacity: capacity as "1MiB" });
    await overflow(large);
    expect([warnings.length, large.store.stats().spilled]).toEqual([1, 0]);
  } finally {
    process.off("warning", listener);
  }
});

test("the capacity in that warning does not grow with finished calls", async () => {
  await using pool = await open({ workers: 0 });
  const finished = indexes(200).map(i => echo.with({ pool }).submit(i));
  await pool.store.wait(finished);
  const warned = Promise.withResolvers<string>();
  const listener = ({ code, message }: Error & { code?: string }) =>
    code === "PLASMID_OVERFLOW" && warned.resolve(message);
  process.on("warning", listener);
  try {
    await pool.get(resize.with({ pool }).submit(Uint8Array.of(1), 9 * MIB));
    expect(await warned.promise).toContain("A capacity of at least 32.0 MiB");
  } finally {
    process.off("warning", listener);
  }
  expect(await pool.get(finished)).toEqual(indexes(200));
});

test("a put into the full store still throws, and nothing else goes to disk", async () => {
  await using pool = await open();
  const refs = await overflow(pool);
  const { spilled } = pool.store.stats();
  for (const bytes of [2 * MIB, 9 * MIB]) expect(() => pool.store.put(new Uint8Array(bytes))).toThrow(StoreFullError);
  await expect(pool.store.putAsync(new Uint8Array(2 * MIB), { timeout: 300 })).rejects.toThrow(StoreFullError);
  expect(pool.store.stats()).toMatchObject({ spilled, spillDirectories: 0 });
  expect(lastBytes(pool.store, refs)).toEqual(indexes(12));
});

test("a later process can still choose spill, and the earlier files stay readable", async () => {
  await using pool = await open();
  const refs = await overflow(pool);
  const files = overflowFiles();
  const other = startProcess(
    async ({ plasmid, say, hear }, name, directory, spill, last) => {
      const store = plasmid.Store.open(name, { directory, spill });
      for (let i = 0; i < 12; i++) store.put(new Uint8Array(2 ** 20).fill(i), { name: `put/${i}`, pin: true });
      say(store.getSync(plasmid.ObjectRef.parse<Uint8Array>(last)).at(-1)!);
      await hear();
    },
    pool.store.name,
    directory,
    spare,
    String(refs.at(-1)),
  );
  expect(await other.line()).toBe("11");
  const later = await overflow(pool);
  expect([overflowFiles(), filesIn(spare).length > 0]).toEqual([files, true]);
  for (const all of [refs, later]) expect(lastBytes(pool.store, all)).toEqual(indexes(12));
  expect(indexes(12).map(i => pool.store.getSync<Uint8Array>(`put/${i}`)[0])).toEqual(indexes(12));
  pool.store.check();
  await pool.close();
  Store.destroy(pool.store.name, { directory });
  expect([overflowDirectories(), readdirSync(spare)]).toEqual([[], []]);
});

test("the files of a killed pool go with its store", async () => {
  const program = `
    const { Pool } = await import(${JSON.stringify(join(root, "src/tasks/index.ts"))});
    const { resize } = await import(${JSON.stringify(join(root, "spec/tasks/burst-tasks.ts"))});
    const options = { capacity: "8MiB", lifetime: "last-close", workers: 0, directory: ${JSON.stringify(directory)} };
    const pool = await Pool.open("killed", options);
    globalThis.kept = await pool.run(resize.with({ pool }), Uint8Array.of(1), 9 * 2 ** 20);
    console.log("ready");
    for await (const _ of console);`;
  const child = new Child([process.execPath, "-e", program], { ...process.env, NODE_NO_WARNINGS: "1" });
  expect([await child.line(), overflowFiles().length]).toEqual(["ready", 1]);
  await child.kill();
  sweepStores({ directory });
  expect(overflowDirectories()).toEqual([]);
});

test("the files of a store that outlives its processes stay until its file is deleted", async () => {
  using folder = new TestFolder();
  const options = { directory: join(folder.path, "stores") };
  const program = `
    const { Pool } = await import(${JSON.stringify(join(root, "src/tasks/index.ts"))});
    const { resize } = await import(${JSON.stringify(join(root, "spec/tasks/burst-tasks.ts"))});
    const pool = await Pool.open("kept", { capacity: "8MiB", lifetime: "explicit", workers: 0, ...${JSON.stringify(options)} });
    const result = resize.submit(Uint8Array.of(5), 9 * 2 ** 20);
    await pool.store.wait([result]);
    pool.store.put([result], { name: "kept", pin: true });
    await pool.close();`;
  expect(await new Child([process.execPath, "-e", program], { ...process.env, NODE_NO_WARNINGS: "1" }).exited).toBe(0);
  sweepStores(options);
  expect(overflowFiles()).toHaveLength(1);
  rmSync(options.directory, { recursive: true });
  sweepStores(options);
  expect(overflowDirectories()).toEqual([]);
});

describe("the error is that of a full store", () => {
  const large = () => new Uint8Array(9 * MIB);

  test.each([
    ["with overflow: false", () => ({ overflow: false })],
    ["without a usable directory", () => void Object.assign(process.env, { TMPDIR: join(temporary, "missing") })],
  ])("%s", async (_, options) => {
    await using pool = await open(options());
    expect(() => resize.submit(large(), 1)).toThrow(StoreFullError);
    await expect(pool.run(resize, large(), 1)).rejects.toThrow(StoreFullError);
    await expect(pool.run(resize, Uint8Array.of(1), 9 * MIB)).rejects.toThrow("StoreFullError");
    expect(overflowDirectories()).toEqual([]);
  });

  test("on a server with --no-overflow", async () => {
    using folder = new TestFolder();
    const args = ["--capacity", "8MiB", "--workers", "1", "--modules", join(root, "spec", "tasks"), "--no-overflow"];
    await using _server = await ServeProcess.start(folder.path, args);
    await using pool = await Pool.connect("main", { directory: folder.path });
    await expect(pool.run(resize, large(), 1)).rejects.toThrow(StoreFullError);
    await expect(pool.run(resize, Uint8Array.of(1), 9 * MIB)).rejects.toThrow("StoreFullError");
  });
});

describe("nothing overflows", () => {
  test("if results are passed to further calls", async () => {
    await using pool = await open({ capacity: 16 * MIB });
    const twice = async (i: number) => pool.run(slowResize, await pool.run(resize, Uint8Array.of(i), MIB), 0);
    expect(await Promise.all(indexes(60).map(twice))).toEqual(indexes(60));
    expect(overflowDirectories()).toEqual([]);
  }, 60_000);

  test.each(["in order", "in reverse"])(
    "if an actor reads the results of tasks %s",
    async order => {
      await using _pool = await open({ capacity: 16 * MIB });
      await using resizer = await Resizer.create();
      const items = order === "in order" ? indexes(60) : indexes(60).reverse();
      const refs = indexes(60).map(i => resize.submit(Uint8Array.of(i), MIB));
      const results = items.map(async i => (await resizer.resize(refs[i]!, MIB))[0]);
      for (const ref of refs) ref[Symbol.dispose]();
      expect(await Promise.all(results)).toEqual(items);
      expect(overflowDirectories()).toEqual([]);
    },
    60_000,
  );

  test("if calls are held while slow ones occupy all workers", async () => {
    using _ = ownTimeouts({ stalledCallsMs: 10 });
    await using pool = await open();
    const calls = eachFrame(3, 5 * MIB, (frame, i) => pool.run(slowResize, frame, i === 0 ? 2000 : 0));
    expect(await Promise.all(calls)).toEqual(indexes(3));
    expect(overflowDirectories()).toEqual([]);
  }, 60_000);
});
