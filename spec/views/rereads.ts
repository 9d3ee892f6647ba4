/** Transfers or overwrites one caller's view, and prints as JSON what later callers read. */
import { writeSync } from "node:fs";
import type { CurrentOptions } from "plasmid-store";
import type { SharedMap } from "plasmid-store/collections";
import { TRANSFERS } from "./releases.ts";
import { type Bytes, collect, compare, patternOf, Scene } from "./scene.ts";
import { ARRAY, LAYERED_MAP, MAP, publish, RECORD, type Shape, TENSOR } from "./sources.ts";

const scene = new Scene();
const { store, cache, sharedCache } = scene;

/** Stores the bytes. Returns how the first caller reads them, and how later ones do if that differs. */
type Reader = (name: string, bytes: Bytes) => [first: () => Bytes, later?: () => Bytes];
type Table = SharedMap<string, Bytes | number>;

function current<T>({ wrap, unwrap }: Shape<T>, options?: CurrentOptions): Reader {
  return (name, bytes) => {
    publish({ scene, name }, wrap(bytes, store));
    const latest = store.current<T>(name, options);
    return [() => unwrap(latest.value!)];
  };
}

function shared<T>({ wrap, unwrap }: Shape<T>): Reader {
  return (name, bytes) => {
    sharedCache.set(name, wrap(bytes, store) as Bytes);
    return [() => unwrap(sharedCache.get(name) as T)];
  };
}

/** `later` is called before the transfer, and its result afterwards. */
function map({ wrap, unwrap }: Shape<Table>, later: (map: Table) => () => Table): Reader {
  return (name, bytes) => {
    publish({ scene, name }, wrap(bytes, store));
    const first = store.getSync<Table>(name);
    const laterMap = later(first);
    const read = () => {
      const entries = new Map(laterMap());
      if (entries.get("key 7") !== 7) throw new Error("a small entry is lost");
      return unwrap(laterMap());
    };
    return [() => unwrap(first), read];
  };
}

function derivedBefore(base: Table): () => Table {
  const derived = base.with([["other", 1]]);
  return () => derived;
}

const READERS: Record<string, Reader> = {
  getSync(name, bytes) {
    publish({ scene, name }, bytes);
    return [() => store.getSync<Bytes>(name)];
  },
  "cache.get"(name, bytes) {
    cache.set(name, bytes);
    return [() => cache.get(name)!];
  },
  "current.value": current(ARRAY),
  "current.value with retireAfter": current(ARRAY, { retireAfter: "1h" }),
  "a record in current.value": current(RECORD),
  "a Tensor in current.value": current(TENSOR),
  "a SharedMap in current.value": current(MAP),
  "a SharedMap in current.value with retireAfter": current(LAYERED_MAP, { retireAfter: "1h" }),
  'decoded: "shared"': shared(ARRAY),
  'a record with decoded: "shared"': shared(RECORD),
  "a SharedMap": map(MAP, same => () => same),
  "a layered SharedMap": map(LAYERED_MAP, same => () => same),
  "a SharedMap derived before": map(MAP, derivedBefore),
  "a SharedMap derived afterwards": map(MAP, base => () => base.with([["other", 1]])),
  "a SharedMap stored again": map(MAP, base => () => store.getSync(store.put(base.with([["other", 1]])))),
};

function verdictOf(read: () => Bytes, expected: Bytes): string {
  try {
    return compare(read(), expected);
  } catch (error) {
    return String(error);
  }
}

const overwriteAll = (views: readonly Bytes[]) => views.map(view => view.fill(0));
/** These give every caller the same array, as documented. */
const isSameArray = (name: string) => /current|"shared"/.test(name) && !name.includes("SharedMap");

const verdicts: Record<string, string> = {};
for (const [how, spoil] of Object.entries({ ...TRANSFERS, "a write": overwriteAll })) {
  const readers = Object.entries(READERS).filter(([name]) => how !== "a write" || !isSameArray(name));
  const cells = readers.map(([name, reader], i) => {
    const bytes = patternOf(i, 64 * 1024);
    const [first, later = first] = reader(name, bytes);
    return { name, bytes, first, later };
  });
  await spoil(cells.map(({ first }) => first()));
  for (const { name, bytes, later } of cells) verdicts[`${name} | ${how} | at once`] = verdictOf(later, bytes);
  // The later reads need the objects, so they are pinned, and the cache is left alone.
  for (const { name } of cells) if (store.contains(name)) store.pin(name);
  await collect();
  scene.overwriteStores();
  for (const { name, bytes, later } of cells) verdicts[`${name} | ${how} | later`] = verdictOf(later, bytes);
  scene.free();
}
writeSync(1, `${JSON.stringify(verdicts)}\n`);
scene.destroy();
