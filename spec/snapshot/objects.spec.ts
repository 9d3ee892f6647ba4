import { expect, test } from "bun:test";
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { decode, encode } from "../../src/codec/index.ts";
import type { PutOptions, Store } from "../../src/index.ts";
import { ByteReader, ByteWriter } from "../../src/snapshot/format/bytes.ts";
import { START } from "../../src/snapshot/format/save-format.ts";
import { saveStore } from "../../src/snapshot/objects/save-store.ts";
import { SavedStore } from "../../src/snapshot/objects/saved-store.ts";
import { openMessages } from "../../src/store/store.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";

cleanUpAfterEach();

async function save({ name }: Store, file: string) {
  const fd = openSync(file, "w");
  using store = openMessages(name, { directory, mustExist: true });
  try {
    return await saveStore(store, new ByteWriter(fd));
  } finally {
    closeSync(fd);
  }
}

async function load(file: string, { name }: Store, replace = false): Promise<number> {
  const fd = openSync(file, "r");
  using store = openMessages(name, { directory, mustExist: true });
  try {
    return await (await SavedStore.open(new ByteReader(fd))).load(store, replace);
  } finally {
    closeSync(fd);
  }
}

test("values, names, pins and refs survive a save and a load", async () => {
  using folder = temporaryFolder("save");
  const file = join(folder.path, "store");
  const [from, to] = [freshStore(), freshStore()];
  const large = Float64Array.from({ length: 100_000 }, (_, i) => i);
  const shared = from.put({ large, small: [1, "é", new Date(0)] }, { name: "shared", pin: true });
  from.pin(shared);
  const inner = from.put([shared, shared]);
  from.put({ inner, own: new Uint8Array(40_000).fill(7) }, { name: "outer", pin: "name" });
  from.put(new Tensor(Int16Array.of(1, 2, 3, 4), [2, 2]), { name: "tensor", pin: false });
  using _unnamed = from.put("nobody could find this");
  expect(await save(from, file)).toMatchObject({ objects: 4, skipped: 1 });
  expect(await load(file, to)).toBe(4);
  const outer = to.peek("outer") as { inner: typeof inner; own: Uint8Array };
  expect(outer.own).toEqual(new Uint8Array(40_000).fill(7));
  const [first, second] = to.peek(outer.inner) as [typeof shared, typeof shared];
  expect(first.equals(second)).toBe(true);
  expect(first.equals(to.find("shared")!)).toBe(true);
  expect(to.peek(first)).toEqual({ large, small: [1, "é", new Date(0)] });
  expect((to.peek("tensor") as Tensor).toArray()).toEqual([
    [1, 2],
    [3, 4],
  ]);
  const pins = (store: Store) =>
    Object.fromEntries(
      [...store.objects()].filter(({ name }) => name).map(({ name, pins, pinned }) => [name, { pins, pinned }]),
    );
  expect(pins(to)).toEqual(pins(from));
  expect(pins(to).shared!.pins).toBe(2);
  to.check();
});

test.each([1, 100_000])("loaded objects of %d bytes have the lifetimes of the saved ones", async bytes => {
  using folder = temporaryFolder("save");
  const file = join(folder.path, "store");
  const [from, to] = [freshStore(), freshStore({ capacity: "4MiB" })];
  const put = (options?: PutOptions) => from.put(bytes === 1 ? 1 : new Uint8Array(bytes), options);
  put({ name: "named" });
  put({ name: "evictable", pin: false });
  put({ name: "counted", pin: true });
  put({ pin: true });
  const shared = put();
  from.put([shared, put()], { name: "first" });
  from.put([shared], { name: "second" });
  await save(from, file);
  await load(file, to);
  // The loader's views of large objects hold them until a collection.
  await until(() => {
    to.internals.gc.collectAll();
    return to.objects().every(({ leases }) => leases === 0);
  });
  const names = () => [...to.objects()].map(({ name }) => name ?? "").sort();
  expect([names(), to.stats().evictable]).toEqual([
    ["", "", "", "counted", "evictable", "first", "named", "second"],
    1,
  ]);
  to.free("first");
  to.free("second");
  {
    using pinned = to.parse(to.objects().find(({ name }) => name === undefined)!.ref);
    to.unpin(pinned);
  }
  expect(names()).toEqual(["counted", "evictable", "named"]);
  to.unpin("counted");
  expect([names().length, to.stats().evictable]).toEqual([3, 2]);
});

test("objects on disk, and an object larger than the store, can be saved and loaded", async () => {
  using folder = temporaryFolder("save");
  const file = join(folder.path, "store");
  const spill = join(folder.path, "spill");
  mkdirSync(spill, { mode: 0o700 });
  const [from, to] = [freshStore({ capacity: "4MiB", spill }), freshStore({ capacity: "4MiB", spill })];
  const bytes = (i: number, length: number) => new Uint8Array(length).fill(i);
  for (let i = 0; i < 12; i++) from.put(bytes(i, 1_000_000), { name: `${i}`, pin: true });
  from.put({ large: bytes(99, 6_000_000), small: bytes(98, 40_000) }, { name: "large", pin: true });
  expect(from.stats().spilled).toBeGreaterThan(8);
  expect((await save(from, file)).objects).toBe(13);
  expect(await load(file, to)).toBe(13);
  for (let i = 0; i < 12; i++)
    expect(to.lease(`${i}`).use(value => Bun.hash(value as Uint8Array))).toBe(Bun.hash(bytes(i, 1_000_000)));
  const { large, small } = to.peek("large") as Record<string, Uint8Array>;
  expect([Bun.hash(large!), small]).toEqual([Bun.hash(bytes(99, 6_000_000)), bytes(98, 40_000)]);
  to.check();
});

test("a chain of refs that is deeper than the stack can be saved and loaded", async () => {
  using folder = temporaryFolder("save");
  const file = join(folder.path, "store");
  const [from, to] = [freshStore({ maxObjects: 50_000 }), freshStore({ maxObjects: 50_000 })];
  let ref = from.put(0);
  for (let i = 1; i < 20_000; i++) ref = from.put([ref]) as never;
  from.put(ref, { name: "top" });
  expect((await save(from, file)).objects).toBe(20_001);
  expect(await load(file, to)).toBe(20_001);
  let depth = 0;
  for (let at = to.peek("top"); at !== 0; depth++) at = to.peek(Array.isArray(at) ? at[0] : (at as typeof ref));
  expect(depth).toBe(20_000);
});

test("a damaged or truncated file is refused, and its damaged object never becomes visible", async () => {
  using folder = temporaryFolder("save");
  const file = join(folder.path, "store");
  const from = freshStore();
  from.put(new Uint8Array(50_000).fill(1), { name: "bytes", pin: false });
  from.put({ text: "value" }, { name: "text" });
  await save(from, file);
  const whole = readFileSync(file);
  for (let at = 0; at < whole.length; at += at < 300 || at > whole.length - 200 ? 7 : 9_973) {
    const to = freshStore();
    const damaged = Buffer.from(whole);
    damaged[at]! ^= 1;
    writeFileSync(file, damaged);
    await expect(load(file, to)).rejects.toMatchObject({ code: "ERR_PLASMID_SAVE_FILE" });
    writeFileSync(file, whole.subarray(0, at));
    await expect(load(file, to, true)).rejects.toMatchObject({ code: "ERR_PLASMID_SAVE_FILE" });
    if (at > 300 && at < 50_000) expect(to.contains("bytes")).toBe(false);
    to.check();
  }
});

test("a file of a later format version is refused with an error that names both versions", async () => {
  using folder = temporaryFolder("save");
  const file = join(folder.path, "store");
  writeFileSync(file, "plasmid save 2\nwhatever follows");
  await expect(load(file, freshStore())).rejects.toMatchObject({
    code: "ERR_PLASMID_SAVE_FILE",
    message: expect.stringContaining("format version 2, but this release reads version 1"),
  });
});

test("small records of every size have standard headers, and keep their pins", async () => {
  using folder = temporaryFolder("save");
  const file = join(folder.path, "store");
  const [from, to] = [freshStore(), freshStore()];
  const lengths = [1, 31, 32, 125, 126, 253, 254, 255, 256, 512, 65_532, 65_533, 65_534];
  for (const [i, length] of lengths.entries()) {
    for (const [letter, pin] of Object.entries({ a: false, b: true, c: "name" } as const))
      from.put("x".repeat(length), { name: `${letter}${i}`.padEnd(Math.min(length, 512), "."), pin });
    from.put("y".repeat(length), { pin: true });
  }
  from.put(
    Array.from({ length: 50 }, (_, id) => ({ identifier: id, city: "Lisbon" })),
    { name: "format 2" },
  );
  await save(from, file);
  const bytes = readFileSync(file);
  const headers: Record<string, number>[] = [];
  for (let at = START.length; at < bytes.length;) {
    const header = bytes.subarray(at + 4, at + 4 + bytes.readUInt32LE(at));
    headers.push(decode(header) as never);
    expect(Buffer.from(encode(headers.at(-1), { standard: true }))).toEqual(header);
    at += header.length + 8 + (headers.at(-1)!.inband ?? headers.at(-1)!.inband2 ?? 0);
  }
  expect(headers.filter(header => "inband2" in header)).toHaveLength(1);
  await load(file, to);
  const contents = (store: Store) =>
    [...store.objects()]
      .map(({ ref, name, pins, pinned }) => JSON.stringify([name, pins, pinned, store.peek(ref)]))
      .sort();
  expect(contents(to)).toEqual(contents(from));
});
