// Python reads and writes collections that share their bytes.
import { expect } from "bun:test";
import { encode } from "../../src/codec/index.ts";
import { enclose, envelopeOf } from "../../src/codec/wire/envelope.ts";
import { type Key, SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import type { Store } from "../../src/index.ts";
import type { EncodedValue } from "../../src/object/item.ts";
import { openMessages } from "../../src/store/store.ts";
import { envelopeFor, fragmentedMap, layeredVectors, layersOf, withParts } from "../collections/layers.ts";
import { type Product, product, products, ROWS, tableCount } from "../collections/support.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { seeded } from "../support/random.ts";
import { range } from "./collections.ts";
import { pythonTest, runPython } from "./python.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

type Catalog = SharedMap<string, Product>;

const newCatalog = (): Catalog =>
  SharedMap.from(products(3000))
    .with([["sku-1", product(-4)]])
    .without(["sku-2"]);

function run(store: Store, program: string, ...args: string[]): Promise<string> {
  return runPython(`store = Store.open(name, must_exist=True)\n${program}`, store.name, ...args);
}

pythonTest("the test vectors of format 3 are read", async () => {
  const program = `
import json
from plasmid_store._decoder import Decoder
for line in sys.stdin:
    vector = json.loads(line)
    parts = [Decoder(bytes.fromhex(part)).decode() for part in vector["parts"]]
    shared = Decoder(bytes.fromhex(vector["bytes"]), (), parts).decode()
    contents = [[key, shared[key]] for key in shared] if isinstance(shared, SharedMap) else list(shared)
    print(contents == vector["contents"] and not any(key in shared for key in vector["absent"]))`;
  const stdin = layeredVectors().map(vector => `${JSON.stringify(vector)}\n`);
  expect((await runPython(program, { stdin: stdin.join("") })).split("\n")).toEqual(stdin.map(() => "True"));
});

pythonTest(
  "layered maps and sets answer like plain ones with the same entries",
  seeded(69, async seed => {
    const key = fc.nat(40).map((n): Key => [n, BigInt(n - 1), `key ${n}`, ["key", n]][n % 4]!);
    const keys = fc.array(key, { maxLength: 20, size: "max" });
    const histories = fc.tuple(fc.boolean(), keys, fc.array(fc.tuple(fc.boolean(), keys), { maxLength: 6 }));
    let serial = 0;
    const entriesOf = (all: Key[]) => all.map(one => [one, product(serial++)] as const);
    const samples = await fc.sample(histories, { seed, numRuns: scaled(40, 400) });
    const cases = samples.flatMap(([sorted, first, steps]) => {
      const maps = layersOf<SharedMap>(
        SharedMap.from(entriesOf(first), { sorted }),
        ...steps.map(
          ([deletes, all]) =>
            (old: SharedMap) =>
              deletes ? old.without(all) : old.with(entriesOf(all)),
        ),
      );
      const sets = layersOf<SharedSet>(
        SharedSet.from(first, { sorted }),
        ...steps.map(
          ([deletes, all]) =>
            (old: SharedSet) =>
              deletes ? old.without(all) : old.with(all),
        ),
      );
      // A store writes a small collection as one table.
      return [
        [withParts(SharedMap, maps), Reflect.construct(SharedMap, [{ version: 2, parts: maps }])],
        [withParts(SharedSet, sets), Reflect.construct(SharedSet, [{ version: 2, parts: sets }])],
      ];
    });
    const program = `
from plasmid_store._decoder import Decoder
keys = [form for n in range(41) for form in (n, BigInt(n), f"key {n}", ("key", n))]

def answers(c):
    yield len(c), list(c), list(reversed(c)), [key in c for key in keys], c.sorted
    if isinstance(c, SharedMap):
        yield list(c.items()), [(c.get(key), c.get_in(key, "price", "net")) for key in keys]
    if c.sorted:
        yield [(c.floor(key), c.ceiling(key)) for key in keys[::7]], list(c.range(9, "key 3")), list(c.with_prefix("key 1"))

cases = Decoder(bytes.fromhex(input())).decode()
print([at for at, (layered, plain) in enumerate(cases) if repr(list(answers(layered))) != repr(list(answers(plain)))])`;
    expect(await runPython(program, { stdin: encode(cases).toHex() })).toBe("[]");
  }),
  scaled(30_000, 600_000),
);

pythonTest("get reads the parts, which stay until the collection is dropped", async () => {
  const store = freshStore();
  using ref = store.put(7);
  const shop = { catalog: newCatalog(), rows: SharedList.from(range(3000, ROWS["rows without a prototype"])), ref };
  store.put(shop, { name: "shop", pin: "name" })[Symbol.dispose]();
  const program = `
shop = store.peek("shop")
print(store.get(shop["ref"]), shop["rows"].get_in(-1, "id"))
del shop
catalog = store.get("shop")["catalog"]
store.free("shop")
print(store.stats()["objects"], len(catalog), catalog.get_in("sku-1", "sku"), list(catalog)[:3])
del catalog
print(store.stats()["objects"], store.stats()["leases"])`;
  expect((await run(store, program)).split("\n")).toEqual([
    "7 2999",
    "2 2999 sku--4 ['sku-0', 'sku-1', 'sku-3']",
    "1 0",
  ]);
});

pythonTest("a map with slices, a tail and a dead ref is read and put back", async () => {
  const [store, entries] = fragmentedMap(capacity => freshStore({ capacity }));
  const program = `
import json
store.update("fragmented", lambda old: old)
found = store.get("fragmented")
print(json.dumps([[key, found[key]] for key in found if key != "photo"]))`;
  expect(JSON.parse(await run(store, program))).toEqual(entries);
  expect([...store.update<SharedMap>("fragmented", old => old!.without(["photo"]))]).toEqual(entries);
});

pythonTest("spilled parts are restored", async () => {
  const store = freshStore({ capacity: "4MiB", spill: spillFolder() });
  store.put(newCatalog(), { name: "catalog", pin: "name" });
  for (let i = 0; i < 3; i++) store.put(new Uint8Array(3_950_000), { pin: true });
  expect(store.stats().spilled).toBeGreaterThan(2);
  expect(await run(store, `print(store.get("catalog").get_in("sku-2999", "sku"))`)).toBe("sku-2999");
});

pythonTest("put refers to the parts that its store has, and copies the others", async () => {
  const [store, other] = [freshStore(), freshStore()];
  const catalog = newCatalog();
  store.put(catalog, { name: "catalog", pin: "name" })[Symbol.dispose]();
  store.put(SharedList.from(range(2, ROWS["rows without a prototype"])), { name: "rows", pin: "name" });
  const program = `
import pickle
catalog = store.get("catalog")
used = store.stats()["used"]
store.put([catalog, store.get("catalog")], name="shared", pin="name")
print(store.stats()["used"] - used < 2000)
store.free("catalog")
store.put([store.get("rows")], name="rows", replace=True, pin="name")
with Store.open(arguments[0]) as other:
    other.put(catalog, name="copied", pin="name")
    store.close()
    other.put(pickle.loads(pickle.dumps(catalog)), name="pickled", pin="name")`;
  expect(await run(store, program, other.name)).toBe("True");
  const copies = [...store.peek<Catalog[]>("shared")!, other.peek<Catalog>("copied")!, other.peek<Catalog>("pickled")!];
  for (const copy of copies) expect([tableCount(copy), ...copy]).toEqual([tableCount(catalog), ...catalog]);
  expect(other.peek(other.put(copies[2]!.without(["sku-0"])))!.size).toBe(2998);
  // The tail is no part. A collection of version 2 has an envelope even without parts.
  using messages = openMessages(store.name, { directory });
  const partsOf = (name: string) => envelopeOf(messages.peek<EncodedValue>(name)!.inband)?.parts;
  expect([partsOf("shared"), partsOf("rows")]).toEqual([range(2 * (tableCount(catalog) - 1), i => i), []]);
});

pythonTest("update keeps sharing a collection that Bun goes on changing", async () => {
  const store = freshStore();
  type Shop = { catalog: Catalog; visits: number };
  store.put({ catalog: newCatalog(), visits: 0 }, { name: "shop", pin: "name" });
  const { used } = store.stats();
  const program = `
for _ in range(3):
    shop = store.update("shop", lambda old: {**old, "visits": old["visits"] + 1})
print(len(shop["catalog"]))`;
  expect(await run(store, program)).toBe("2999");
  const { catalog, visits } = store.update<Shop>("shop", old => ({
    ...old!,
    catalog: old!.catalog.without(["sku-0"]),
  }));
  expect([visits, catalog.size, catalog.get("sku-1")]).toEqual([3, 2998, product(-4)]);
  expect(store.stats().used - used).toBeLessThan(5000);
});

pythonTest("get waits for a part that has not arrived, and damaged objects raise DecodeError", async () => {
  const store = freshStore();
  using messages = openMessages(store.name, { directory });
  const inband = envelopeFor(SharedMap, 1);
  const message = inband.subarray(envelopeOf(inband)!.start);
  const [number, nested] = [messages.put({ inband: encode(7), buffers: [], references: [] }), store.put(newCatalog())];
  const objects: [Uint8Array, unknown, string][] = [
    [inband, store.internals.pending.promise(), "TimedOutError"],
    [inband, number, "a part is not a plain object"],
    [inband, nested, "a part is missing"],
    [enclose(message, []), number, "a part is missing"],
    [enclose(message, [1]), number, "it has no part 1"],
    [inband.slice(0, -1), number, "envelope is truncated"],
    [inband.with(8, 0xff), number, "envelope is truncated"],
    [inband.with(7, 2), number, "a newer version wrote this envelope"],
    [enclose(inband, []), number, "a newer version wrote this"],
  ];
  for (const [i, [inband, ref]] of objects.entries())
    messages.put({ inband, buffers: [], references: [messages.parse(String(ref))] }, { name: `${i}`, pin: true });
  const program = `
for i in range(${objects.length}):
    try:
        store.get(str(i), timeout=0.01)
    except (DecodeError, TimedOutError) as error:
        print(type(error).__name__, error)`;
  expect((await run(store, program)).split("\n")).toEqual(objects.map(one => expect.stringContaining(one[2])));
});
