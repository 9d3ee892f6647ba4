// What is deleted from a collection is gone from its copies, and soon stops holding space.
import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { Cache } from "../../src/cache/index.ts";
import { Channel } from "../../src/channel/index.ts";
import { encode } from "../../src/codec/index.ts";
import { SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { ENTRIES } from "../../src/collections/read/entries.ts";
import type { ObjectRef, Store } from "../../src/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { snapshotPath } from "../snapshot/support.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { tableCount } from "./support.ts";

cleanUpAfterEach();

type Users = SharedMap<string, unknown>;
const MB = 1_000_000;

const users = (count = 2000) =>
  Array.from({ length: count }, (_, i) => [`user ${i}`, { address: `street ${i}` }] as const);

function publish(store: Store, name: string, value: unknown): void {
  store.put(value, { name, replace: true })[Symbol.dispose]();
}

/** Saves a store, and returns the file and a store that has loaded it. */
async function roundTrip(store: Store): Promise<{ bytes: Buffer; loaded: Store }> {
  using path = snapshotPath();
  await save(store, path.file);
  const loaded = freshStore();
  await load(loaded, path.file);
  loaded.check();
  return { bytes: readFileSync(path.file), loaded };
}

describe("a snapshot", () => {
  const SECRETS: Record<string, (store: Store) => unknown> = {
    "a value": () => ({ address: "SECRET" }),
    "a property name": () => ({ SECRET: 1 }),
    "a frequent string": () => Array(200).fill("SECRET"),
    "a large buffer": () => Buffer.alloc(40_000, "SECRET"),
    "a nested list": () => SharedList.from(["SECRET"]),
    "the object of a ref": store => store.put("SECRET"),
  };
  const many = users(40).map(([key]) => [key, 0] as const);
  const PLACES: Record<string, (entry: [string, unknown], store: Store) => Users> = {
    "the base": entry => SharedMap.from<string, unknown>([...users(6000), entry]),
    "a layer": entry => SharedMap.from<string, unknown>(users(6000)).with([...many, entry]),
    "the tail": entry => SharedMap.from<string, unknown>(users(6000)).with([entry]),
  };

  test.each(Object.keys(PLACES))("has nothing of the deleted and replaced entries of %s", async place => {
    const store = freshStore();
    const expected = new Map<string, unknown[]>();
    for (const [what, secretIn] of Object.entries(SECRETS)) {
      for (const key of ["SECRET key", "replaced"]) {
        const name = `${what}, ${key === "replaced" ? key : "deleted"}`;
        publish(store, name, PLACES[place]!([key, secretIn(store)], store).with([["first", 1]]));
        const last = store.update<Users>(name, map =>
          key === "replaced" ? map!.with([[key, 1]]) : map!.without([key]),
        );
        expect(Buffer.from(encode(last)).includes("SECRET")).toBe(false);
        expected.set(name, [last.size, last.get(key), last.get("user 5999"), [...last.keys()].slice(-3)]);
      }
    }
    const { bytes, loaded } = await roundTrip(store);
    expect(bytes.includes("SECRET")).toBe(false);
    for (const [name, facts] of expected) {
      const map = loaded.peek<Users>(name)!;
      expect([map.size, map.get("replaced"), map.get("user 5999"), [...map.keys()].slice(-3)]).toEqual(facts);
    }
  });

  test("has no deleted member of a set, wherever the set is", async () => {
    const store = freshStore();
    const set = SharedSet.from([...users().map(([key]) => key), "SECRET"], { sorted: true });
    publish(store, "set", set);
    const version = store.update<typeof set>("set", old => old!.without(["SECRET"]));
    publish(store, "nested", {
      sets: new Map([[1, version]]),
      ref: store.put([version]),
      list: SharedList.from([version]),
    });
    using channel = Channel.open<typeof set>(store, "sets");
    await channel.send(version);
    const { bytes, loaded } = await roundTrip(store);
    expect([tableCount(version), bytes.includes("SECRET")]).toEqual([2, false]);
    expect([...loaded.peek<typeof set>("set")!.withPrefix("user 1999")]).toEqual(["user 1999"]);

    using cache = Cache.open(freshName().replace("/", "-"), { capacity: "4MiB", lifetime: "last-close", directory });
    cache.set("set", SharedSet.from(set).without(["SECRET"]));
    using path = snapshotPath();
    await save(cache, path.file);
    expect(["user 1999", "SECRET"].map(text => readFileSync(path.file).includes(text))).toEqual([true, false]);
  });

  test("keeps the versions of one base whole, with one copy of that base and of each object", async () => {
    const change = fc.tuple(fc.nat(), fc.array(fc.tuple(fc.nat(1100), fc.boolean()), { maxLength: 50 }));
    const property = fc.asyncProperty(fc.boolean(), fc.array(change, { maxLength: 5 }), async (sorted, changes) => {
      using store = freshStore();
      const refs = [store.put("in the base"), store.put("in a layer")];
      const first = SharedMap.from<string, unknown>([...users(1000), ["a", refs[0]], ["b", refs[0]]], { sorted });
      const versions = [first.with([["c", refs[1]]])];
      publish(store, "0", versions[0]);
      for (const [parent, keys] of changes) {
        const [set, deleted] = [true, false].map(is => keys.filter(key => key[1] === is).map(([i]) => `user ${i}`));
        const version = versions[parent % versions.length]!.with(set!.map(key => [key, parent])).without(deleted!);
        publish(store, String(versions.push(version) - 1), version);
      }
      publish(store, "without a", versions[0]!.without(["a"]));
      const { bytes, loaded } = await roundTrip(store);
      using _ = loaded;
      const plain = (map: Users) => [...map.keys()].map(key => [key, key.length > 1 ? map.get(key) : "ref"]);
      for (const [i, version] of versions.entries()) {
        const map = loaded.peek<Users>(String(i))!;
        expect(plain(map)).toEqual(plain(version));
        expect(users(1101).map(([key]) => map.has(key))).toEqual(users(1101).map(([key]) => version.has(key)));
        expect(loaded.getSync(["a", "b", "c"].map(key => map.get(key) as ObjectRef))).toEqual(
          [0, 0, 1].map(i => store.peek(refs[i]!)),
        );
      }
      expect(["in the base", "in a layer"].map(text => bytes.toString("latin1").split(text).length)).toEqual([2, 2]);
      if (changes.length < 3) expect(bytes.length).toBeLessThan(1.5 * first.byteLength);
    });
    await fc.assert(property, { numRuns: 10 });
  });
});

describe("the merge policy", () => {
  const baseOf = (store: Store) => store.peek<Users>("users")![ENTRIES].stack.base.items.count;
  const FILES: Record<string, (store: Store) => unknown> = {
    refs: store => store.put(new Uint8Array(MB)),
    "refs to refs": store => ({ file: store.put({ pages: [store.put("x".repeat(MB))] }) }),
  };

  describe.each(["deleted", "replaced"])("frees what %s entries hold", how => {
    test.each(Object.keys(FILES))("through %s", kind => {
      const store = freshStore({ capacity: "24MiB" });
      const keys = Array.from({ length: 16 }, (_, i) => `file ${i}`);
      publish(
        store,
        "users",
        SharedMap.from([...users(20_000), ...keys.map(key => [key, FILES[kind]!(store)] as const)]),
      );
      for (const key of keys)
        store.update<Users>("users", map => (how === "deleted" ? map!.without([key]) : map!.with([[key, 0]])));
      for (const key of keys) publish(store, key, new Uint8Array(MB));
      expect(store.peek<Users>("users")!.size).toBe(how === "deleted" ? 20_000 : 20_016);
    });
  });

  test("does not merge for objects that stay, or that a merge of layers has released", () => {
    const store = freshStore();
    const [shared, own] = [store.put(new Uint8Array(MB)), store.put(new Uint8Array(MB))];
    publish(
      store,
      "users",
      SharedMap.from<string, unknown>([...users().map(([key]) => [key, { shared }] as const), ["own", { own }]]),
    );
    store.update<Users>("users", map => map!.with([["new", 1]]));
    for (let i = 0; i < 10; i++) {
      using draft = store.put(new Uint8Array(MB));
      store.update<Users>("users", map => map!.without([`user ${i}`]));
      store.update<Users>("users", map => map!.with([["own", { ...(map!.get("own") as object), i }]]));
      store.update<Users>("users", map => map!.with([["draft", draft]]));
    }
    expect(baseOf(store)).toBe(2001);
  });
});
