// A write to an array that a collection has returned changes neither the collection, nor anything that is made from it.
import { describe, expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { SharedList, SharedMap } from "../../src/collections/index.ts";
import type { Store } from "../../src/index.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, sameStore } from "../store/fresh.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

const NAMED = { name: "m", replace: true, pin: "name" } as const;

function rowOf(bytes: number) {
  const ones = () => new Uint8Array(bytes).fill(1);
  const nested = { list: SharedList.from([ones()]), map: new Map([[0, SharedList.from([ones()])]]) };
  return { array: ones(), tensor: new Tensor(ones(), [bytes]), whole: ones().buffer, ...nested };
}

type Row = ReturnType<typeof rowOf>;
type Rows = SharedMap<number, Row | string>;

const others = (text: string) => Array.from({ length: 200 }, (_, i) => [i + 1, text.repeat(100)] as const);
const mapOf = (row: Row): Rows => SharedMap.from<number, Row | string>([[0, row], ...others("a")]);

function arraysOf(rows: Rows): Uint8Array[] {
  const { array, tensor, whole, list, map } = rows.get(0) as Row;
  const inPath = (rows as SharedMap).getIn(0, "list", 0) as Uint8Array;
  return [array, tensor.data, new Uint8Array(whole), list.at(0)!, map.get(0)!.at(0)!, inPath];
}

function overwrite(rows: Rows): Rows {
  for (const array of arraysOf(rows)) array.fill(9);
  return rows;
}

function expectIntact(rows: Rows): void {
  expect(arraysOf(rows).map(array => array[0]! * array.at(-1)!)).toEqual([1, 1, 1, 1, 1, 1]);
}

function storeInParts(store: Store, row: Row): Rows {
  store.put(SharedMap.from(others("a")), NAMED);
  return store.update<Rows>("m", old => old!.with([[0, row]]));
}

const inParts = (read: (store: Store) => Rows | undefined) => (store: Store, row: Row) => {
  storeInParts(store, row);
  return read(store)!;
};

const SOURCES: Record<string, (store: Store, row: Row) => Rows> = {
  "a new map": (_, row) => mapOf(row),
  "a decoded map": (_, row) => decode(encode(mapOf(row))) as Rows,
  "a plain map": (store, row) => store.getSync(store.put(mapOf(row), NAMED)),
  "the result of update": storeInParts,
  "a map in parts": inParts(store => store.peek("m")),
  "a leased map": inParts(store => store.lease<Rows>("m").value),
  "current.value": inParts(store => store.current<Rows>("m").value),
  "current.value with retireAfter": inParts(store => store.current<Rows>("m", { retireAfter: "1h" }).value),
  "a map that was read after an earlier write": inParts(store => overwrite(store.peek("m")!) && store.peek("m")),
  "a freed map of a closed store"(store, row) {
    using other = sameStore(store);
    const rows = other.getSync(other.put(mapOf(row), NAMED));
    other.free("m");
    return rows;
  },
};

/** Each gets a map of its own, because one of them may repair it for the others. */
const USES: ((rows: Rows, store: Store) => Rows)[] = [
  rows => rows,
  (rows, store) => store.peek("m") ?? rows,
  rows => decode(encode(rows)) as Rows,
  (rows, store) => sameStore(store).getSync(store.put(rows)),
  (rows, store) => sameStore(store).getSync(store.put(rows.with([[1, "b"]]))),
  (rows, store) => sameStore(store).getSync(store.put(rows.with(others("merged")))),
  rows => SharedList.from([rows]).at(0)!,
];

describe.each([
  ["in the entry", 100],
  ["in a part that is copied", 40_000],
  ["in a part that is leased", 220_000],
])("arrays %s", (_, bytes) => {
  test.each(Object.keys(SOURCES))("of %s", source => {
    const store = freshStore({ capacity: "32MiB" });
    for (const use of USES) expectIntact(use(overwrite(SOURCES[source]!(store, rowOf(bytes))), store));
  });

  test("of the old value of an update", async () => {
    const store = freshStore();
    store.put(mapOf(rowOf(bytes)), NAMED);
    for (const count of [1, 1, 1, 200]) {
      const change = (old?: Rows) => overwrite(old!).with(others("b").slice(0, count));
      overwrite(store.update("m", change));
      overwrite(await store.updateAsync("m", change));
      sameStore(store).lease<Rows>("m").use(expectIntact);
    }
  });

  test("of a shared cache entry", () => {
    const name = freshName();
    using cache = Cache.open<Rows>(name, { directory, capacity: "8MiB", decoded: "shared", lifetime: "last-close" });
    cache.set("m", mapOf(rowOf(bytes)));
    overwrite(cache.get("m")!);
    expectIntact(cache.get("m")!);
  });
});

test("arrays of a map that is read from disk", () => {
  const store = freshStore({ capacity: "1MiB", spill: spillFolder() });
  for (const source of ["a plain map", "a map in parts"])
    for (const use of USES) expectIntact(use(overwrite(SOURCES[source]!(store, rowOf(220_000))), store));
});

test.each(["move read write", "read move write", "read write move"])(
  "arrays of a map that has moved to private memory: %s",
  order => {
    for (const source of ["a plain map", "a map in parts", "a map that was read after an earlier write"]) {
      for (const use of USES) {
        using store = freshStore({ capacity: "2MiB" });
        using target = freshStore({ capacity: "8MiB" });
        const rows = SOURCES[source]!(store, rowOf(220_000));
        let arrays: Uint8Array[] = [];
        for (const step of order.split(" ")) {
          if (step === "read") arrays = arraysOf(rows);
          if (step === "write") for (const array of arrays) array.fill(9);
          if (step !== "move") continue;
          store.free("m");
          store.put(new Uint8Array(1_500_000));
        }
        expectIntact(use(rows, target));
        expect(arrays.map(array => array[0])).toEqual([9, 9, 9, 9, 9, 9]);
      }
    }
  },
);

test("getIn reads an element of an array in place, but does not expose the array's buffer", () => {
  const map = SharedMap.from<number, unknown>([[0, { array: Buffer.alloc(100_000, 1) }]]);
  for (const key of ["buffer", "parent"]) new Uint8Array(map.getIn(0, "array", key) as ArrayBuffer).fill(2);
  expect([map.getIn(0, "array", 7), map.getIn(0, "array", "length")]).toEqual([1, 100_000]);
});
