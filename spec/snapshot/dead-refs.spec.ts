import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import type { SharedMap } from "../../src/collections/index.ts";
import { FreedError, type ObjectRef, type Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { fill, keptIn, namesIn, putLayered, rebooted, snapshotPath, warnings } from "./support.ts";

cleanUpAfterEach();

type Users = SharedMap<number, unknown>;

function expectDead(store: Store, ref: unknown): void {
  expect(() => store.getSync(ref as ObjectRef)).toThrow(FreedError);
}

test("every kind of container keeps its dead refs through two reboots, and they stay distinct", async () => {
  using path = snapshotPath();
  using warned = warnings();
  let store = freshStore();
  const [a, b, live] = ["a", "b", "live"].map(value => store.put(value)) as [ObjectRef, ObjectRef, ObjectRef];
  const shared = store.put([a]);
  store.put([a, live, b, a, shared], { name: "named", pin: false });
  store.put([b, shared], { pin: true });
  putLayered(store, "users", a);
  putLayered(store, "without", a);
  store.update<Users>("without", users => users!.without([1]));
  await Channel.open(store, "jobs").send([b]);
  for (const ref of [a, b]) store.free(ref);
  for (let boot = 0; boot < 2; boot++) {
    const saved = await save(store, path.file);
    store = rebooted(store);
    expect(await load(store, path.file)).toEqual({ loaded: true, objects: saved.objects, skipped: 0, messages: 1 });
    const [first, kept, second, again, inner] = store.getSync<ObjectRef[]>("named");
    const pinned = [...store.objects()].find(({ pinned, name }) => pinned.permanent && name === undefined)!;
    const [job] = await Channel.open<ObjectRef[]>(store, "jobs").peek();
    const likeFirst = [again, store.getSync<ObjectRef[]>(inner as never)[0], store.getSync<Users>("users").get(1)];
    const likeSecond = [store.getSync<ObjectRef[]>(pinned.ref)[0], job!.value[0]];
    for (const ref of [first, second, ...likeFirst, ...likeSecond]) expectDead(store, ref);
    expect(new Set([first, ...likeFirst].map(String)).size).toBe(1);
    expect(new Set([first, second, ...likeSecond].map(String)).size).toBe(2);
    expect([store.getSync(kept!), store.update<Users>("without", users => users!.with([[2, 2]])).size]).toEqual([
      "live",
      4999,
    ]);
    store.check();
  }
  expect([...warned]).toEqual([]);
});

test("more dead refs than a store remembers all read as freed", async () => {
  using path = snapshotPath();
  const [from, to] = [freshStore({ maxObjects: 10_000 }), freshStore()];
  const refs = Array.from({ length: 5000 }, (_, i) => from.put(i));
  from.put(refs, { name: "all", pin: "name" });
  for (const ref of refs) from.free(ref);
  expect((await save(from, path.file)).objects).toBe(1);
  await load(to, path.file);
  const loaded = to.getSync<ObjectRef[]>("all");
  expect(new Set(loaded.map(String)).size).toBe(5000);
  for (const at of [0, -1]) expectDead(to, loaded.at(at));
});

test("a cache entry keeps its dead ref", async () => {
  using path = snapshotPath();
  const options = { directory, capacity: "16MiB", lifetime: "last-close" } as const;
  const names = [freshName(), freshName()];
  using from = Cache.open<ObjectRef[]>(names[0]!, options);
  using to = Cache.open<ObjectRef[]>(names[1]!, options);
  const [source, target] = names.map(name => freshStore({}, `cache/${name}`)) as [Store, Store];
  const photo = source.put("photo");
  from.set("page", [photo]);
  source.free(photo);
  await save(from, path.file);
  await load(to, path.file);
  expectDead(target, to.get("page")![0]);
});

test.each(["save", "load"])("objects that are freed during the %s leave their container intact", async when => {
  using path = snapshotPath();
  using warned = warnings();
  const [from, to] = [freshStore({ maxObjects: 10_000 }), freshStore({ maxObjects: 10_000 })];
  for (const i of [0, 1, 2]) from.put([from.put(new Uint8Array(3_000_000))], { name: `child ${i}`, pin: false });
  const children = namesIn(fill(from, 1500)).map(name => from.find(name));
  from.put(children, { name: "all", pin: "name" });
  const freeing = (store: Store) => ({
    onProgress: ({ objects }: { objects: number }) => {
      if (objects > 0) for (const name of namesIn(store)) if (name !== "all") store.free(name);
    },
  });
  await save(from, path.file, when === "save" ? freeing(from) : {});
  await load(to, path.file, when === "load" ? freeing(to) : {});
  const refs = to.getSync<ObjectRef[]>("all");
  expect([refs.length, refs.some(ref => !to.contains(ref)), [...warned]]).toEqual([1503, true, []]);
  to.check();
});

test("a pending result becomes a dead ref, and everything that refers to it is reported as incomplete", async () => {
  using path = snapshotPath();
  using warned = warnings();
  const [from, to] = [fill(freshStore(), 1), freshStore()];
  const pending = from.internals.pending.promise();
  const shared = from.put([pending], { name: "shared", pin: false });
  for (const name of ["first", "second"]) from.put([shared], { name, pin: false });
  putLayered(from, "users", pending);
  await Channel.open(from, "jobs").send([pending]);
  const { incomplete, missing } = await save(from, path.file);
  expect([incomplete!.sort(), missing]).toEqual([["channel jobs", "first", "second", "shared", "users"], undefined]);
  expect([...warned]).toEqual([expect.stringContaining('"users"')]);
  expect((await load(to, path.file)).messages).toBe(1);
  expect(namesIn(to)).toEqual(namesIn(from));
  expectDead(to, to.getSync<Users>("users").get(1));
});

test("a collection that has lost a part is reported as missing, and the last file that had it is kept", async () => {
  using path = snapshotPath();
  using warned = warnings();
  const [from, to] = [fill(freshStore(), 1), freshStore()];
  const part = putLayered(from, "users");
  from.put([from.find("users")], { name: "outer", pin: "name" });
  await Channel.open(from, "jobs").sendMany([1, from.getSync("users"), 3]);
  await save(from, path.file);
  const whole = readFileSync(path.file);
  from.free(part);
  for (let i = 0; i < 2; i++) {
    const { missing, incomplete, messages } = await save(from, path.file);
    expect([missing!.sort(), incomplete, messages]).toEqual([["channel jobs", "users"], ["outer"], 2]);
  }
  expect(keptIn(path.folder).map(kept => kept.equals(whole))).toEqual([true]);
  expect(warned.filter(text => /lacks .*"users"/.test(text))).toHaveLength(2);
  await load(to, path.file);
  expect(namesIn(to)).toEqual(["n0", "outer"]);
  expectDead(to, to.getSync<unknown[]>("outer")[0]);
});
