import { be32 } from "./bytes.ts";

// For each type of the format, the contents that take a decoder the most memory and time for their bytes: short ones that are to be repeated,
// and long ones.

const bytesOf = (...parts: readonly (readonly number[] | Uint8Array)[]) =>
  Buffer.concat(parts.map(part => Buffer.from(part)));
const byte = (...bytes: number[]) => Buffer.from(bytes);

const text = (value: string) => {
  const bytes = Buffer.from(value);
  if (bytes.length < 32) return bytesOf([0xa0 | bytes.length], bytes);
  return bytesOf([0xdb, ...be32(bytes.length)], bytes);
};
const extension = (code: number, ...payload: Uint8Array[]) => {
  const bytes = bytesOf(...payload);
  return bytes.length < 256
    ? bytesOf([0xc7, bytes.length, code], bytes)
    : bytesOf([0xc9, ...be32(bytes.length), code], bytes);
};
const list = (parts: readonly Uint8Array[]) =>
  bytesOf(parts.length < 16 ? [0x90 | parts.length] : [0xdd, ...be32(parts.length)], ...parts);
const map = (parts: readonly Uint8Array[]) =>
  bytesOf(parts.length < 32 ? [0x80 | (parts.length / 2)] : [0xdf, ...be32(parts.length / 2)], ...parts);

const NIL = byte(0xc0);
const ONE = byte(1);
const EMPTY = byte(0x90);
const uint = (value: number) => byte(0xce, ...be32(value));

/** So many names, all different, each with a value behind it. */
const named = (count: number, value: Uint8Array = ONE, name = (i: number) => text(`n${i}`)) =>
  Array.from({ length: count }, (_, i) => [name(i), value]).flat();
const adorned = (object: Uint8Array, members: readonly Uint8Array[], flag = "7") =>
  extension(0x0b, list([object, NIL, byte(0), text(flag.repeat(members.length / 2)), ...members]));
const temporal = (name: string, value: string) => extension(0x33, list([text(name), text(value)]));
const packed = (...payload: Uint8Array[]) => extension(0x19, ...payload);

/** How many parts a long one has. */
const MANY = 8000;

const ROWS = 60_000;
const COLUMN = list(Array<Buffer>(ROWS).fill(ONE));
/** Pairs of pairs, `depth` levels deep. */
const tuples = (depth: number): Buffer =>
  depth === 0 ? COLUMN : extension(124, byte(2), uint(ROWS), tuples(depth - 1), tuples(depth - 1));
/** Split lists that each pass on all their elements. */
const splits = (depth: number): Buffer =>
  depth === 0 ? COLUMN : extension(125, uint(ROWS), Buffer.alloc(ROWS / 8), splits(depth - 1), EMPTY);

const LONGEST_ENTRY = text("x".repeat(254));
/** A dictionary of two equal strings, which a Set has to compare for each index. */
const EQUAL_ENTRIES = extension(
  123,
  list([LONGEST_ENTRY, LONGEST_ENTRY]),
  extension(5, byte(1, 0), Buffer.alloc(MANY, 1)),
);

const MANY_HEADERS = 3000;

export interface Worst {
  readonly short: readonly Uint8Array[];
  readonly long?: readonly Uint8Array[];
  /** Long ones that take memory too. */
  readonly large?: readonly Uint8Array[];
  /** Builds the value of the long case without the codec, if the runtime itself takes quadratic time for that. */
  readonly buildLong?: () => unknown;
}

/** By the names of docs/internals/format.md: MessagePack's own types. */
export const plain: Readonly<Record<string, Worst>> = {
  array: { short: [EMPTY, byte(0x91, 0xd4, 0, 1)] },
  object: {
    short: [byte(0x80), ...["0", "31", "99", "999", "1000", "99999"].map(name => map([text(name), ONE]))],
    long: [map(named(MANY)), map(named(MANY, ONE, i => text(`${i * 37 + 40}`)))],
  },
  "foreign map": { short: [byte(0x81, 1, 1)], long: [map(named(MANY, ONE, uint))] },
  text: { short: [text(""), text("ab")], long: [text("é".repeat(MANY))] },
  bin: { short: [byte(0xc4, 0), byte(0xc4, 1, 7)] },
  number: { short: [byte(0xcb, 0, 0, 0, 0, 0, 0, 0, 1), byte(0xcf, ...new Array<number>(8).fill(255))] },
};

/** An object with these keys, then `levels` shaped objects that each have the next as their first value. */
function shapedChain(keys: readonly string[], levels: number): Buffer {
  const values = Buffer.alloc(1 + levels * (keys.length - 1), 1);
  const first = map(keys.flatMap(key => [text(key), ONE]));
  return list([first, bytesOf([0xc1, 0], Buffer.alloc(levels - 1, 0xe0), values)]);
}

const times = (count: number, item: Buffer) => Array<Buffer>(count).fill(item);
const FIRST_STRING = byte(0xd4, 13, 0);
/** About the longest string that every reference may stand for. It starts like an index. */
const LONG_TEXT = text("1".repeat(750));

/** The forms of format 2 that refer to the tables of a message. */
export const tables: Readonly<Record<string, Worst>> = {
  "shaped object": {
    short: [
      ...[["a"], ["31", "a"], ["999", "99999"], ["__proto__"]].map(keys => shapedChain(keys, 100)),
      list([extension(23, map([text("a"), ONE])), bytesOf([0xc1, 0], Buffer.alloc(100, 0xe0), ONE)]),
    ],
    long: [
      shapedChain(["1".repeat(255), "a"], MANY),
      list([map(named(4096)), ...times(20, bytesOf([0xc1, 0], Buffer.alloc(4096, 1)))]),
      // Each shape is used just often enough to get generated code.
      list(
        Array.from({ length: 100 }, (_, i) => [
          map([text(`shape ${i}`), ONE]),
          bytesOf([0xc1, i], Buffer.alloc(200, 0xe0 + (i % 24)), ONE),
        ]).flat(),
      ),
    ],
  },
  "repeated string": {
    short: [list([text(""), ...times(100, FIRST_STRING)])],
    long: [
      list([LONG_TEXT, extension(22, list([LONG_TEXT, ...times(MANY, FIRST_STRING)]))]),
      list([LONG_TEXT, ...times(MANY, extension(23, map([FIRST_STRING, ONE])))]),
    ],
  },
};

/** By extension type. */
export const extensions: Readonly<Record<number, Worst>> = {
  0: { short: [byte(0xd4, 0, 0)] },
  1: { short: [extension(1), extension(1, byte(1, 0))], long: [extension(1, Buffer.alloc(MANY * 8, 0x87))] },
  2: { short: [extension(2, byte(0, 0xd8))], long: [extension(2, Buffer.alloc(MANY, 7))] },
  10: { short: [extension(10, byte(0), text(""))] },
  11: {
    short: [
      adorned(EMPTY, []),
      adorned(EMPTY, [text("a"), ONE], "2"),
      ...["999", "99999"].map(name => adorned(byte(0x80), [text(name), ONE])),
    ],
    long: [
      adorned(EMPTY, named(MANY)),
      adorned(
        byte(0x80),
        named(MANY, ONE, i => text(`${i * 3}`)),
        "0",
      ),
    ],
  },
  16: { short: [byte(0xc7, 0, 16)] },
  17: { short: [extension(17)] },
  18: { short: [byte(0xd4, 18, 0)] },
  19: { short: [extension(19, byte(1, 0, 0), extension(17))] },
  20: { short: [1, 9, 12, 13].map(kind => extension(20, byte(kind))) },
  21: {
    short: [extension(21, map([])), extension(21, map([NIL, NIL]))],
    long: [
      extension(21, map(named(MANY))),
      extension(21, map(named(MANY, ONE, i => extension(1, byte(...be32(i), 7))))),
    ],
  },
  22: {
    short: [extension(22, list([])), extension(22, list([NIL]))],
    long: [extension(22, list(named(MANY, NIL).filter((_, i) => i % 2 === 0)))],
  },
  23: {
    short: [extension(23, map([])), extension(23, map([text("999"), ONE]))],
    long: [extension(23, map(named(MANY)))],
  },
  24: {
    short: [100_001, 4_000_000_000].map(length => extension(24, map([NIL, uint(length), uint(length - 1), NIL]))),
    long: [extension(24, map([NIL, uint(4_000_000_000), ...named(MANY, ONE, i => uint(i * 1000))]))],
  },
  25: {
    short: [
      packed(extension(5, byte(1))),
      packed(extension(6, byte(1, 0), text(""))),
      packed(extension(7, byte(6))),
      packed(extension(8, list([text("a"), text("b")]), byte(0), EMPTY, EMPTY)),
      packed(extension(12, byte(1, 0), EMPTY)),
      packed(extension(123, EMPTY, EMPTY)),
      packed(extension(124, byte(2, 0), EMPTY, EMPTY)),
      packed(extension(125, byte(0), EMPTY, EMPTY)),
    ],
    long: [
      packed(extension(5, byte(1), Buffer.alloc(MANY))),
      packed(extension(6, byte(1), uint(MANY), Buffer.alloc(MANY, 255), text(""))),
      packed(extension(7, byte(6), Buffer.alloc(MANY * 4))),
      packed(extension(8, list([text("a"), text("b")]), uint(MANY), ...[1, 2].map(() => list(Array(MANY).fill(ONE))))),
      packed(
        extension(8, list(named(MANY).filter((_, i) => i % 2 === 0)), ONE, ...Array<Buffer>(MANY).fill(list([ONE]))),
      ),
      packed(extension(12, byte(1), uint(MANY), Buffer.alloc(MANY), EMPTY)),
      packed(EQUAL_ENTRIES),
      packed(extension(124, uint(MANY), ONE, ...Array<Buffer>(MANY).fill(list([ONE])))),
    ],
    large: [
      ...["b", "31", "999"].map(name =>
        packed(extension(8, list([text("a"), text(name)]), uint(ROWS), COLUMN, COLUMN)),
      ),
      packed(tuples(3)),
      packed(splits(8)),
    ],
  },
  26: { short: [extension(26, extension(5, byte(1)), EMPTY)] },
  27: { short: [extension(27, extension(5, byte(1)))], long: [extension(27, EQUAL_ENTRIES)] },
  42: {
    short: ["Error", "AggregateError"].map(name => extension(42, map([NIL, text(name)]))),
    long: [extension(42, map([NIL, text("Error"), text("message"), text("a\n".repeat(MANY))]))],
  },
  43: {
    short: [extension(43, list([text(""), text("")])), extension(43, list([text("(?<a>)"), text("")]))],
    long: [
      extension(43, list([text(Array.from({ length: 1000 }, (_, i) => `(?<n${i}>)`).join("")), text("")])),
      extension(43, list([text(`(?<a>)${"\\k<a>".repeat(MANY)}`), text("")])),
    ],
  },
  44: { short: [extension(44, list([ONE])), extension(44, list([text("")]))] },
  45: { short: [] },
  46: { short: [] },
  47: { short: [byte(0xd4, 47, 0)] },
  48: {
    short: [extension(48, list([text("a:")]))],
    long: ["a/../", "é", "%CC%81%CC%A3"].map(part => extension(48, list([text(`http://a/${part.repeat(MANY)}`)]))),
  },
  49: {
    short: [extension(49, list([])), extension(49, list([text(""), text("")]))],
    long: [extension(49, list(named(MANY, text("x"))))],
  },
  50: {
    short: [extension(50, list([])), extension(50, list([text("a"), text("")]))],
    long: [extension(50, list(named(MANY_HEADERS, text("x"))))],
    buildLong: () => new Headers(Array.from({ length: MANY_HEADERS }, (_, i) => [`n${i}`, "x"])),
  },
  51: {
    short: [
      temporal("PlainDate", "2020-01-01"),
      temporal("PlainTime", "00"),
      temporal("Duration", "0 0 0 0 0 0 0 0 0 0"),
      temporal("ZonedDateTime", "0 UTC iso8601"),
    ],
    long: [temporal("Duration", " 0".repeat(MANY)), temporal("PlainDate", `2020-01-01${"[a=b]".repeat(MANY)}`)],
  },
  52: { short: [extension(52, list([text(""), NIL, NIL, byte(0xc4, 0)]))] },
  55: { short: [extension(55, list([text(""), text("")]))] },
  56: { short: [extension(56, list([text("1")]))] },
  57: { short: [extension(57, list([NIL, NIL, text(""), text("")]))] },
  255: { short: [byte(0xd6, 255, 0, 0, 0, 1)] },
};

export type Header = "none" | "format 2" | "graph";

/** Returns a message of about `size` bytes: an array of copies of `item`. */
export function repeated(item: Uint8Array, size: number, header: Header): Uint8Array {
  const count = Math.max(1, Math.floor(size / item.length));
  const body = Buffer.alloc(5 + count * item.length);
  body.set([0xdd, ...be32(count)]);
  for (let i = 0; i < count; i++) body.set(item, 5 + i * item.length);
  if (header === "none") return body;
  return bytesOf([0xc9, ...be32(body.length + 2), 0x7f, 2, header === "graph" ? 1 : 0], body);
}
