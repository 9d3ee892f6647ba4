import { expect, test } from "bun:test";
import {
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { SharedMap } from "../../src/collections/index.ts";
import { type ObjectRef, Store, StoreDestroyedError } from "../../src/index.ts";
import { load, type SnapshotProgress, save } from "../../src/snapshot/index.ts";
import { LoadState, Mark } from "../../src/snapshot/marks.ts";
import { messagesOf } from "../../src/snapshot/messages.ts";
import { Counter } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../store/fresh.ts";
import { fill, namesIn, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

const SAVE_FILE = { code: "ERR_PLASMID_SAVE_FILE" };

/** Options that stop a save or load once it has handled more than `after` objects. */
function stopping(after = 0) {
  const controller = new AbortController();
  return {
    signal: controller.signal,
    onProgress: ({ objects }: SnapshotProgress) => void (objects > after && controller.abort()),
  };
}

test("save and load preserve objects, refs, collections and counters, and save reports its progress", async () => {
  using path = snapshotPath();
  const file = join(path.folder, "new", "shop.save");
  let store = fill(freshStore());
  const shared = store.put(new Uint8Array(3_000_000).fill(7), { name: "shared", pin: false });
  const [twice, sole] = [store.put("twice"), store.put("sole")];
  store.put({ shared, twice, sole }, { name: "first", pin: true });
  store.put({ twice }, { name: "second", pin: true });
  store.put(SharedMap.from([["a", 1]]), { name: "map", pin: true });
  new Counter(store, "served").add(41n);
  const reports: SnapshotProgress[] = [];
  const saved = await save(store, pathToFileURL(file), { onProgress: progress => reports.push(progress) });
  expect(statSync(file).size).toBe(saved.bytes);
  if (process.platform !== "win32") expect(statSync(file).mode & 0o777).toBe(0o600);
  expect(reports.length).toBeGreaterThan(2);
  expect(reports.at(-1)).toEqual({ objects: saved.objects, bytes: saved.bytes, totalBytes: saved.bytes });

  store = rebooted(store);
  expect(await load(store, file)).toEqual({ loaded: true, objects: saved.objects, skipped: 0, counters: 1 });
  const [first, second] = ["first", "second"].map(name => store.peek<Record<string, ObjectRef>>(name)!);
  expect([first!.shared!.equals(store.find("shared")!), first!.twice!.equals(second!.twice!)]).toEqual([true, true]);
  expect([store.peek(first!.sole!), store.peek("n2999"), new Counter(store, "served").value]).toEqual([
    "sole",
    2999,
    41n,
  ]);
  expect(Bun.hash(store.peek<Uint8Array>("shared")!)).toBe(Bun.hash(new Uint8Array(3_000_000).fill(7)));
  expect(store.peek<SharedMap<string, number>>("map")!.get("a")).toBe(1);
  store.check();
});

test("load keeps newer objects unless told to replace them, and containers keep their saved contents", async () => {
  using path = snapshotPath();
  const [from, to] = [freshStore(), freshStore()];
  from.put([from.put("old", { name: "a" })], { name: "b" });
  await save(from, path.file);
  to.put("new", { name: "a", pin: true });
  expect(await load(to, path.file)).toMatchObject({ objects: 1, skipped: 1 });
  expect([to.peek("a"), to.peek(to.peek<ObjectRef[]>("b")![0]!)]).toEqual(["new", "old"]);
  await load(to, path.file, { replace: true });
  expect(to.peek<string>("a")).toBe("old");
});

test("a load holds none of its objects afterwards, and a second one leaves no copies", async () => {
  using path = snapshotPath();
  const file = join(path.folder, "shared.save");
  const [from, store] = [freshStore(), freshStore()];
  using inner = from.put(new Uint8Array(1_000_000).fill(1));
  for (const name of ["a", "b"]) from.put({ inner }, { name });
  await save(from, file);
  const large = () => [...store.objects()].filter(({ bytes }) => bytes >= 1_000_000).map(({ leases }) => leases);
  for (let i = 0; i < 2; i++) {
    await load(store, file);
    expect(large()).toEqual([0]);
  }
});

test("a name that is replaced throughout a save is in the file exactly once", async () => {
  using path = snapshotPath();
  const [from, to] = [fill(freshStore()), freshStore()];
  let step = 0;
  const onProgress = () => {
    for (let i = step++ % 10; i < 3000; i += 10)
      from.put([from.put(i)], { name: `n${i}`, pin: "name", replace: true })[Symbol.dispose]();
  };
  await save(from, path.file, { onProgress: () => step < 10 && onProgress() });
  expect((await load(to, path.file)).skipped).toBe(0);
  expect(namesIn(to)).toEqual(namesIn(from));
});

test("with once, one caller loads and the others wait, under any path to the file", async () => {
  using path = snapshotPath();
  using _ = warnings();
  let store = fill(freshStore());
  new Counter(store, "served").add(5n);
  await save(store, path.file);
  const copy = join(path.folder, "copy");
  writeFileSync(copy, readFileSync(path.file));
  store = rebooted(store);
  const results = await Promise.all(
    [path.file, path.file, copy].map(async file => {
      const { loaded } = await load(sameStore(store), file, { once: true });
      return [loaded, namesIn(store).length];
    }),
  );
  expect(results.sort()).toEqual([false, false, true].map(loaded => [loaded, 3000]));
  store.free("n1");
  writeFileSync(path.file, "damaged by now");
  expect((await load(store, path.file, { once: true })).loaded).toBe(false);
  expect([store.contains("n1"), new Counter(store, "served").value]).toEqual([false, 5n]);
});

test("a load with `once` treats a missing file as loaded, and skips a file that the same store saved", async () => {
  using path = snapshotPath();
  using _ = warnings();
  const [store, other] = [freshStore(), fill(freshStore(), 1)];
  expect(await load(store, path.file, { once: true })).toEqual({ loaded: false, objects: 0, skipped: 0 });
  await expect(load(store, path.file)).rejects.toMatchObject(SAVE_FILE);
  await save(other, path.file);
  other.free("n0");
  for (const each of [store, other]) await load(each, path.file, { once: true });
  expect([namesIn(store), namesIn(other)]).toEqual([[], []]);
});

test.skipIf(process.platform === "win32")(
  "once doesn't mistake a file that it cannot open for a missing one",
  async () => {
    using path = snapshotPath();
    // Unlike a file without permissions, a socket cannot be opened by root either.
    await using server = createServer();
    await new Promise<void>(resolve => server.listen(path.file, resolve));
    await expect(load(freshStore(), path.file, { once: true })).rejects.toThrow("cannot be read");
  },
);

test("a load that fails halfway is resumed, and no save replaces the file until then", async () => {
  using path = snapshotPath();
  let store = freshStore();
  const shared = store.put("shared", { name: "shared", pin: false });
  for (let i = 0; i < 1500; i++) store.put([shared, store.put(i)], { name: `n${i}`, pin: "name" });
  new Counter(store, "served").add(5n);
  await save(store, path.file);
  const whole = readFileSync(path.file);
  store = rebooted(store);
  await expect(load(store, path.file, { once: true, ...stopping(10) })).rejects.toMatchObject({
    code: "ERR_PLASMID_ABORTED",
  });
  await expect(save(store, path.file)).rejects.toThrow("did not finish");
  expect([readFileSync(path.file).equals(whole), readdirSync(path.folder)]).toEqual([true, ["shop.save"]]);
  const removed = namesIn(store).find(name => name !== "shared")!;
  store.free(removed);
  await load(store, path.file, { once: true });
  const names = namesIn(store).filter(name => name !== "shared");
  expect([names.length, names.includes(removed), new Counter(store, "served").value]).toEqual([1499, false, 5n]);
  const isIntact = (name: string) => {
    const [first, own] = store.peek<ObjectRef[]>(name)!;
    return first!.equals(store.find("shared")!) && `n${store.peek(own!)}` === name;
  };
  expect(names.filter(name => !isIntact(name))).toEqual([]);
  await save(store, path.file);
});

test.each(["before", "during"])("a save that begins %s the load writes the whole store", async when => {
  using path = snapshotPath();
  await save(fill(freshStore()), path.file);
  const store = fill(freshStore(), 1500);
  let other: Promise<unknown> | undefined;
  const calls = [
    (onProgress?: () => void) => save(store, path.file, { onProgress }),
    (onProgress?: () => void) => load(store, path.file, { once: true, onProgress }),
  ];
  const [first, second] = when === "before" ? calls : calls.reverse();
  await first!(() => {
    other ??= second!();
  });
  await other;
  expect((await load(freshStore(), path.file)).objects).toBe(3000);
});

test("after a reboot, a service's file must be loaded before it is replaced", async () => {
  using path = snapshotPath();
  let store = freshStore();
  await load(store, path.file, { once: true });
  await save(fill(store, 1), path.file);
  store = rebooted(store);
  await expect(save(store, path.file)).rejects.toThrow("has not been loaded");
  await load(store, path.file);
  expect((await load(store, path.file, { once: true })).loaded).toBe(false);
  expect((await save(store, path.file)).objects).toBe(1);
});

test("a truncated or damaged file is refused before anything is loaded", async () => {
  using path = snapshotPath();
  const [from, to] = [fill(freshStore(), 20), freshStore()];
  from.put(new Uint8Array(50_000), { name: "bytes", pin: false });
  new Counter(from, "served").add();
  await save(from, path.file);
  const whole = readFileSync(path.file);
  for (let at = 0; at < whole.length; at += at < 400 || at > whole.length - 200 ? 13 : 9973) {
    for (const bytes of [whole.subarray(0, at), whole.with(at, whole[at]! ^ 0x80)]) {
      writeFileSync(path.file, bytes);
      await expect(load(to, path.file, { once: true })).rejects.toMatchObject(SAVE_FILE);
    }
  }
  expect([namesIn(to), new Counter(to, "served").value]).toEqual([[], 0n]);
  writeFileSync(path.file, whole);
  expect((await load(to, path.file, { once: true })).objects).toBe(21);
});

test("an aborted save leaves the previous file, and nothing else", async () => {
  using path = snapshotPath();
  const { bytes } = await save(freshStore(), path.file);
  await expect(save(fill(freshStore()), path.file, stopping())).rejects.toMatchObject({ code: "ERR_PLASMID_ABORTED" });
  expect([readdirSync(path.folder), statSync(path.file).size]).toEqual([["shop.save"], bytes]);
});

test("a full store can be saved, and loading into a store that is too small throws StoreFullError", async () => {
  using path = snapshotPath();
  const store = freshStore({ maxObjects: 64, fullTimeout: 0 });
  await load(store, path.file, { once: true });
  store.put(new Uint8Array(2_000_000), { name: "large", pin: true });
  expect(() => fill(store)).toThrow();
  expect((await save(store, path.file)).objects).toBe(namesIn(store).length);
  expect((await load(sameStore(store), path.file, { once: true })).loaded).toBe(false);
  using mark = Mark.ofPath(sameStore(store), realpathSync(path.file));
  expect(mark.state).toBe(LoadState.DONE);
  await expect(load(freshStore({ capacity: "1MiB" }), path.file)).rejects.toMatchObject({
    code: "ERR_PLASMID_STORE_FULL",
  });
});

test.skipIf(process.platform === "win32")("a link to the file stays a link, even before the file exists", async () => {
  using path = snapshotPath();
  const link = join(path.folder, "link");
  symlinkSync("shop.save", link);
  await save(freshStore(), link);
  rmSync(link);
  expect(existsSync(path.file)).toBe(true);
});

test("invalid arguments, and a closed or destroyed store, are refused", async () => {
  using path = snapshotPath();
  const store = fill(freshStore());
  for (const call of [
    save("shop" as never, path.file),
    save(store, ""),
    save(store, path.file, { onProgress: 1 as never }),
    load(store, path.file, { once: "yes" as never }),
    load(store, path.file, { once: true, replace: true }),
  ].map(promise => promise.catch(error => error)))
    expect(await call).toMatchObject({ code: "ERR_PLASMID_INVALID" });
  for (const call of [save, load]) await expect(call(store, path.folder)).rejects.toMatchObject(SAVE_FILE);
  await save(store, path.file);
  const target = freshStore();
  const closing = load(target, path.file, { once: true, onProgress: () => target.close() });
  await expect(closing).rejects.toMatchObject({ code: "ERR_PLASMID_CLOSED" });
  await expect(save(target, path.file)).rejects.toMatchObject({ code: "ERR_PLASMID_CLOSED" });
  Store.destroy(store.name, { directory });
  // A save or load that has begun notices it when it opens the store again.
  expect(() => messagesOf(store)).toThrow(StoreDestroyedError);
  freshStore({}, store.name);
  expect(() => messagesOf(store)).toThrow(StoreDestroyedError);
  await expect(save(store, path.file)).rejects.toMatchObject({ code: "ERR_PLASMID_DESTROYED" });
});
