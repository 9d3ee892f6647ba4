import { afterAll, afterEach, describe, expect, spyOn, test } from "bun:test";
import { rmSync } from "node:fs";
import Keyv from "keyv";
import Keyv5 from "keyv-5";
import { KeyvPlasmid } from "../../src/keyv/index.ts";
import { directory, freshName } from "../cache/caches.ts";

const opened: KeyvPlasmid[] = [];
afterEach(async () => {
  for (const adapter of opened.splice(0)) await adapter.disconnect();
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function adapter(name = freshName()): KeyvPlasmid {
  const made = new KeyvPlasmid({ name, capacity: "4MiB", directory });
  opened.push(made);
  return made;
}

for (const [version, KeyvClass] of [
  ["6", Keyv],
  ["5", Keyv5 as unknown as typeof Keyv],
] as const) {
  describe(`Keyv ${version}`, () => {
    test("stores values of all kinds and shares them with other instances", async () => {
      const name = freshName();
      const [keyv, other] = [new KeyvClass({ store: adapter(name) }), new KeyvClass({ store: adapter(name) })];
      const values: unknown[] = [false, null, 0, "'", { fizz: "buzz", list: [1, 2] }, Buffer.from("bar")];
      for (const value of values) {
        expect(await keyv.set("key", value)).toBe(true);
        expect(await other.get("key")).toEqual(value);
      }
      expect([await other.has("key"), await other.has("missing")]).toEqual([true, false]);
      expect([await other.delete("key"), await other.delete("key"), await keyv.get("key")]).toEqual([
        true,
        false,
        undefined,
      ]);
    });

    test("lets values expire after their ttl", async () => {
      const keyv = new KeyvClass({ store: adapter(), ttl: 60_000 });
      await keyv.set("short", 1, 20);
      await keyv.set("long", 2);
      await Bun.sleep(40);
      expect(await keyv.get(["short", "long", "missing"])).toEqual([undefined, 2, undefined]);
      expect([await keyv.has("short"), await keyv.has("long")]).toEqual([false, true]);
    });

    test.each([
      [["a", "b"], 1],
      [[undefined, "b"], 1],
      [["a", "a"], 0],
      [["a"], 0],
    ])("one adapter with the namespaces %j causes %d warnings", (namespaces, count) => {
      using warn = spyOn(process, "emitWarning").mockImplementation(() => {});
      const store = adapter().on("error", () => {});
      const instances = namespaces.map(namespace => new KeyvClass({ store, ...(namespace && { namespace }) }));
      if (instances.length === 1) instances[0]!.namespace = "renamed";
      expect(warn).toHaveBeenCalledTimes(count);
    });

    test("isolates the keys of different namespaces", async () => {
      const name = freshName();
      const [a, b] = ["a", "b"].map(namespace => new KeyvClass({ store: adapter(name), namespace })) as [Keyv, Keyv];
      await Promise.all([a.set("key", 1), a.set("other", 3), b.set("key", 2)]);
      const all = async (keyv: Keyv) => {
        const entries: unknown[] = [];
        for await (const entry of (keyv.iterator as () => AsyncIterable<unknown>)()) entries.push(entry);
        return entries.sort();
      };
      expect([await all(a), await all(b)]).toEqual([
        [
          ["key", 1],
          ["other", 3],
        ],
        [["key", 2]],
      ]);
      await a.clear();
      expect([await a.get("key"), await b.get("key")]).toEqual([undefined, 2]);
    });

    test("sets, reads and deletes many keys at once", async () => {
      const keyv = new KeyvClass({ store: adapter() });
      await keyv.setMany([
        { key: "a", value: 1 },
        { key: "b", value: 2 },
      ]);
      expect(await keyv.getMany(["a", "b"])).toEqual([1, 2]);
      expect(await keyv.deleteMany(["a", "b"])).toBeTruthy();
      expect(await keyv.getMany(["a", "b"])).toEqual([undefined, undefined]);
    });

    test("reports missing keys and treats a negative ttl like Keyv's built-in store", async () => {
      const resultsOf = async (keyv: Keyv) => {
        await keyv.setMany(["a", "b", "c", "d", "e"].map(key => ({ key, value: "old" })));
        return [
          await keyv.deleteMany(["a", "missing"]),
          await keyv.deleteMany(["a", "missing"]),
          await keyv.delete(["b", "c"]),
          await keyv.deleteMany([]),
          await keyv.set("d", "new", -1000),
          await keyv.setMany([{ key: "e", value: "new", ttl: -1000 }]),
          await keyv.getMany(["d", "e"]),
        ];
      };
      expect(await resultsOf(new KeyvClass({ store: adapter() }))).toEqual(await resultsOf(new KeyvClass()));
    });
  });
}
