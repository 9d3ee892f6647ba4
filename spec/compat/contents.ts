// The values in the recorded stores. fill.ts writes them, and the specs expect them.

/** The objects of the store `closed` by name, all pinned. Four are together larger than its memory, and one is larger by itself. */
export function contents(): Record<string, unknown> {
  const text = "naïve café 日本語 😀";
  const large = (fill: number, bytes: number) => new Uint8Array(bytes).fill(fill);
  return {
    plain: { a: 1, b: [true, null, -0.5], text, when: new Date(77), big: 2n ** 70n },
    rich: new Map<unknown, unknown>([
      [text, new Set([1, "2"])],
      [3, /x/gi],
    ]),
    nothing: undefined,
    floats: Float64Array.from({ length: 5000 }, (_, i) => i / 3),
    "spilled/0": large(10, 300_000),
    "spilled/1": { x: large(11, 300_000), text },
    "spilled/2": large(12, 300_000),
    "spilled/3": large(13, 300_000),
    oversize: large(14, 1_500_000),
  };
}

/** Names of the store `killed` that nothing keeps, from the one that goes first on. */
export const CACHE = ["cache/0", "cache/2", "cache/4", "cache/5", "cache/1", "cache/3"] as const;

/** The messages that wait in the channel `jobs`, in order. The small ones share an object, and the large one is read in place. */
export function queuedMessages(): unknown[] {
  return ["leased by the dead", { id: 1 }, new Map([["id", 2n]]), new Float64Array(10_000).fill(3), "last"];
}

/** Values by name that gain from message format 2: shapes, repeated strings, dictionaries and tuples. */
export function repetitiveValues(): Record<string, unknown> {
  const list = <T>(make: (i: number) => T): T[] => Array.from({ length: 300 }, (_, i) => make(i));
  const shared = { id: -1 };
  return {
    shapes: Object.fromEntries(list(id => [`key ${id}`, { id, kind: "a repeated string", shared }])),
    dictionary: list(i => ["red", "green", null][i % 3]),
    tuples: list(i => [i, `row ${i}`]),
    mixed: list(i => (i % 10 === 0 ? `text ${i}` : { id: i, half: i / 2 })),
  };
}

/** The entries of the recorded maps, with every type of key, not in key order. Sets have the keys, and lists the values. */
export function collectionEntries(): [string | number | bigint, unknown][] {
  const products = Array.from({ length: 200 }, (_, i): [string, unknown] => [
    `sku-${(i * 7) % 200}`,
    { price: { net: (i * 7) % 200 }, tags: ["new", `tag ${i % 3}`] },
  ]);
  return [
    ...products,
    ["日本語 😀", new Map([[1n, new Date(77)]])],
    [2n ** 70n, undefined],
    [1.5, new Float64Array(5000).fill(2)],
    [-3, null],
  ];
}

/** Too long for the name of an object, so its entry has a hashed name. */
export const LONG_KEY = "k".repeat(2000);

export type SalesKey = string | readonly (string | number | bigint)[];

export interface SalesChange {
  readonly set: [SalesKey, unknown][];
  readonly remove: SalesKey[];
}

/** The changes that lead to the versions `sales/0` to `sales/2`. Their sizes differ so much that no layers are merged. */
export function salesChanges(): SalesChange[] {
  const keyOf = (id: number) => [["DE", "FR", "DEU"][id % 3]!, id];
  // Releases before 0.10 recorded that these rows are frozen.
  const rowsOf = (length: number, idOf: (i: number) => number, price: number) =>
    Array.from({ length }, (_, i): [SalesKey, unknown] => [
      keyOf(idOf(i)),
      Object.freeze({ id: idOf(i), price: { net: price } }),
    ]);
  const others: [SalesKey, unknown][] = [
    [["DE"], "a prefix of other keys"],
    [["DE", 2n ** 70n], new Date(77)],
    ["DE", "not an array"],
  ];
  return [
    { set: [...rowsOf(2000, i => (i * 7) % 2000, 1), ...others], remove: [] },
    { set: rowsOf(60, i => 1970 + i, 2), remove: [keyOf(3), keyOf(4), ["DE"]] },
    { set: [...rowsOf(1, () => 3, 3), [["日本", -1.5], null]], remove: [keyOf(6), keyOf(2001)] },
  ];
}

/** The first entries of the map in the store `tail`. Their padding makes it large enough for slices, and compresses well. */
export function articles(): [string, string][] {
  return Array.from({ length: 600 }, (_, i) => [`article ${i}`, `text ${i}`.padEnd(2500)]);
}

/** Its updates, of one entry each. They are more than a tail holds. An entry without a value is deleted. */
export function articleEdits(): [string, string | undefined][] {
  return Array.from({ length: 40 }, (_, i) => [`article ${i * 16}`, i % 2 === 0 ? undefined : `edit ${i}`]);
}

/** The limiter of the store `limits`. Its clock stood at `time` while user number `i` took `usesOf(i)` uses. */
export const LIMITER = {
  options: { limit: 3, window: 3_600_000 },
  time: 1000,
  users: 13_000,
  usesOf: (user: number) => 1 + (user % 3),
} as const;

/** The limiter of the store `app`. */
export const APP_LIMITER = { limit: 3, window: "1h", keys: 16 } as const;

/** The stack of the recorded dead letter. A real one would have the paths of a machine. */
export const STACK = "TypeError: no address\n    at send (/app/mail.ts:7:3)";
