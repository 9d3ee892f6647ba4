import { ELEMENT_BYTES, viewName } from "../buffers/typed-array.ts";
import { compositeOf, labelOf } from "../registry/by-code.ts";
import { bigIntFromBytes } from "../types/scalars.ts";
import * as c from "../wire/constants.ts";
import { elementStep, memberStep, type Step } from "../wire/path.ts";
import type { Bytes } from "./bytes.ts";
import type { Tables } from "./tables.ts";

/** How a part of a value was encoded; see `ExplainedPart.how`. */
export type How = "copied" | "shared" | "reducer" | "code" | "reference" | "again";

/** Labels and encodings of the extension codes for which the label of a built-in type is missing or not enough. */
const EXTENSIONS: ReadonlyMap<number, readonly [name: string, how?: How]> = new Map([
  [c.EXT_CONSTANT, ["constant"]],
  [c.EXT_BIGINT, ["bigint"]],
  [c.EXT_WIDE_TEXT, ["string, UTF-16"]],
  [c.EXT_BACK_REFERENCE, ["back reference", "again"]],
  [c.EXT_REFERENCE, ["reference", "reference"]],
  [c.EXT_SYMBOL, ["symbol"]],
  [c.EXT_WITH_EXTRAS, ["object with extras"]],
  [c.EXT_NUMBERS, ["numbers, packed"]],
  [c.EXT_STRINGS, ["strings, packed"]],
  [c.EXT_DATES, ["Dates, packed"]],
  [c.EXT_RECORDS, ["records, by column"]],
  [c.EXT_BACK_REFERENCES, ["back references", "again"]],
  [c.EXT_ARRAYS, ["arrays, by element"]],
  [c.EXT_DICTIONARY, ["strings, by dictionary"]],
  [c.EXT_TUPLES, ["tuples, by column"]],
  [c.EXT_SPLIT, ["split list"]],
  [c.EXT_INVALID_DATE, ["invalid Date"]],
  [c.EXT_OUT_OF_BAND, ["buffer", "shared"]],
  [c.EXT_NULL_OBJECT, ["object without prototype"]],
  [c.EXT_SPARSE_ARRAY, ["sparse array"]],
  [c.EXT_PACKED_ARRAY, ["array"]],
  [c.EXT_PACKED_MAP, ["Map"]],
  [c.EXT_PACKED_SET, ["Set"]],
  [c.EXT_NAMED, ["name of a class or function", "reference"]],
  [c.EXT_INSTANCE, ["instance"]],
  [c.EXT_RESIZABLE, ["resizable ArrayBuffer"]],
  [c.EXT_TRACKING_VIEW, ["view that tracks its length"]],
  [c.EXT_SHARED, ["SharedArrayBuffer", "shared"]],
  [c.EXT_REDUCED, ["reduce result", "reducer"]],
  [c.EXT_SERIALIZED, ["serializer result", "reducer"]],
  [c.EXT_FUNCTION, ["function or class", "code"]],
  [c.EXT_ENVIRONMENT, ["captured scope", "code"]],
  [c.EXT_BINDINGS, ["captured values", "code"]],
  [c.EXT_BUILTIN, ["name of a builtin", "code"]],
] as [number, [string, How?]][]);

export interface Item {
  readonly type: string;
  /** A short rendering of the value, or null if `type` is enough to describe it. */
  readonly preview: string | null;
  readonly how: How;
  /** The value of a string or number. Paths need it if the item is a map key. */
  readonly value?: unknown;
  /** Number of children that follow. `step` formats their path segments. */
  readonly count: number;
  readonly step: Step;
  /** The offset at which an extension must end; -1 if the header has no byte size. */
  readonly end: number;
  /** Index of the out-of-band buffer it refers to, or -1. */
  readonly buffer: number;
  /** For an object that is written with its keys: the index of the first key among the children. */
  readonly firstKey?: number | undefined;
}

const noStep: Step = () => "";
const MAX_PREVIEW_LENGTH = 60;

function leaf(type: string, preview: string | null, value?: unknown, how: How = "copied"): Item {
  return { type, preview, how, value, count: 0, step: noStep, end: -1, buffer: -1 };
}

function container(type: string, count: number, step: Step, end = -1, how: How = "copied"): Item {
  return { type, preview: null, how, count, step, end, buffer: -1 };
}

/** Reads the next item; for a container, only its header. `tables` is null in format 1. */
export function readItem(bytes: Bytes, tables: Tables | null = null): Item {
  const lead = bytes.bytes[bytes.p]!;
  const { kind, size } = bytes.token();
  if (kind === "array") return container(plural(size, "array", "element"), size, elementStep);
  if (kind === "map") return { ...container(plural(size, "object", "property"), size * 2, memberStep), firstKey: 0 };
  if (kind === "string") return text(bytes.text(size));
  if (kind === "binary") return skipped(bytes, size, "Uint8Array");
  if (kind === "extension") return readExtension(bytes, size, bytes.uint(1), tables);
  const shape = tables?.readShape(bytes, lead);
  if (shape !== undefined) return container(shape.type, shape.keys.length, index => memberStep(1, shape.keys[index]));
  if (lead < 0x80) return number(lead);
  if (lead >= 0xe0) return number(lead - 0x100);
  if (lead <= c.TRUE) return leaf(String(WORDS[lead - c.NIL]), null, null);
  if (lead <= c.FLOAT64) return number(bytes.float(size));
  if (size === 8) return integer(bytes.int64(lead === c.INT64));
  return number(lead < c.INT8 ? bytes.uint(size) : bytes.int(size));
}

/** Previews show the digits only of BigInts up to this size. */
const MAX_BIGINT_BYTES = 32;

const WORDS = ["null", "reserved byte", "false", "true"];

function number(value: number): Item {
  return leaf("number", Object.is(value, -0) ? "-0" : String(value), value);
}

function integer(value: bigint): Item {
  return Number.isSafeInteger(Number(value)) ? number(Number(value)) : leaf("bigint", String(value), value);
}

function text(value: string): Item {
  return leaf("string", quote(value), value);
}

function quote(value: string): string {
  return JSON.stringify(value.length <= MAX_PREVIEW_LENGTH ? value : `${value.slice(0, MAX_PREVIEW_LENGTH)}…`);
}

function skipped(bytes: Bytes, size: number, name: string): Item {
  bytes.skip(size);
  return leaf(`${name}(${size})`, null);
}

/** Formats a label such as `array, 3 elements`. */
function plural(count: number, name: string, unit: string): string {
  const units = unit === "property" ? "properties" : `${unit}s`;
  return `${name}, ${count} ${count === 1 ? unit : units}`;
}

function readExtension(bytes: Bytes, size: number, code: number, tables: Tables | null): Item {
  const start = bytes.p;
  const end = start + size;
  if (end > bytes.bytes.length) bytes.fail("the message is cut off");
  if (code === c.EXT_REPEATED_STRING && tables !== null) {
    const value = tables.readString(bytes, size);
    return leaf("string, repeated", quote(value), value, "again");
  }
  const [name, how = "copied"] = EXTENSIONS.get(code) ?? [
    labelOf(code) ?? `unknown extension type ${code < 0x80 ? code : code - 0x100}`,
  ];
  const item = readPayload(bytes, size, code, name, how);
  if (item.count === 0 && item.end < 0) bytes.p = end;
  return item;
}

type PayloadReader = (bytes: Bytes, size: number, name: string, how: How) => Item;

const index: PayloadReader = (bytes, size, name, how) => leaf(name, String(bytes.uint(size)), undefined, how);

const oneField: PayloadReader = (bytes, size, name) => container(name, 1, noStep, bytes.p + size);

const elements: PayloadReader = (bytes, size, name, how) => {
  const kind = bytes.uint(1);
  const count = (size - 1) / (ELEMENT_BYTES[kind] ?? 1);
  return leaf(plural(count, name, "element"), viewName(kind), undefined, how);
};

/** Readers for extensions that need a custom label, or whose payload is not an array or map. */
const READERS: ReadonlyMap<number, PayloadReader> = new Map<number, PayloadReader>([
  [c.EXT_CONSTANT, bytes => leaf(bytes.uint(1) === c.CONSTANT_HOLE ? "hole" : "undefined", null)],
  [
    c.EXT_WIDE_TEXT,
    (bytes, size, name) => {
      const value = bytes.wide(size);
      return leaf(name, quote(value), value);
    },
  ],
  [
    c.EXT_BIGINT,
    (bytes, size, name) => {
      if (size > MAX_BIGINT_BYTES) return leaf(name, null);
      const value = bigIntFromBytes(bytes.bytes.subarray(bytes.p, bytes.p + size));
      return leaf(name, String(value), value);
    },
  ],
  [c.EXT_BACK_REFERENCE, index],
  [c.EXT_REFERENCE, index],
  [
    c.EXT_OUT_OF_BAND,
    (bytes, size, name, how) => {
      const buffer = bytes.uint(size);
      return { ...leaf(`${name} ${buffer}`, "out of band", undefined, how), buffer };
    },
  ],
  [c.EXT_NAMED, (bytes, _size, name, how) => leaf(name, JSON.stringify(bytes.string()), undefined, how)],
  [
    c.EXT_INLINE_VIEW,
    (bytes, size) => {
      const kind = bytes.uint(1);
      return leaf(`${viewName(kind)}(${(size - 1) / (ELEMENT_BYTES[kind] ?? 1)})`, null);
    },
  ],
  [
    c.EXT_VIEW,
    (bytes, size) => {
      const end = bytes.p + size;
      const kind = bytes.uint(1);
      const at = bytes.count();
      return container(`${viewName(kind)}(${bytes.count()})${at === 0 ? "" : ` at byte ${at}`}`, 1, noStep, end);
    },
  ],
  [c.EXT_PACKED_ARRAY, oneField],
  [c.EXT_PACKED_SET, oneField],
  [
    c.EXT_PACKED_MAP,
    (bytes, size, name) => container(name, 2, at => (at === 0 ? ".keys()" : ".values()"), bytes.p + size),
  ],
  [c.EXT_RECORDS, (bytes, size, name) => readRecords(bytes, name, bytes.p + size)],
  [c.EXT_ARRAYS, (bytes, size, name) => readArrays(bytes, name, bytes.p + size)],
  [
    c.EXT_DICTIONARY,
    (bytes, size, name) => container(name, 2, at => (at === 0 ? ".entries()" : ".indexes()"), bytes.p + size),
  ],
  [c.EXT_TUPLES, (bytes, size, name) => readTuples(bytes, name, bytes.p + size)],
  [c.EXT_SPLIT, (bytes, size, name) => readSplit(bytes, name, bytes.p + size)],
  [c.EXT_NUMBERS, elements],
  [c.EXT_DATES, elements],
  [c.EXT_BACK_REFERENCES, elements],
  [
    c.EXT_STRINGS,
    (bytes, _size, name) => {
      bytes.uint(1);
      return leaf(plural(bytes.count(), name, "element"), null);
    },
  ],
]);

function readPayload(bytes: Bytes, size: number, code: number, name: string, how: How): Item {
  const reader = READERS.get(code);
  if (reader !== undefined) return reader(bytes, size, name, how);
  const type = compositeOf(code);
  if (type === undefined) return leaf(name, null, undefined, how);
  const end = bytes.p + size;
  if (!bytes.isAt(type.pairs ? "map" : "array"))
    bytes.fail(`${name} must contain ${type.pairs ? "a map" : "an array"}`);
  const fields = bytes.token().size;
  const count = type.pairs ? fields * 2 : fields;
  const label = code === c.EXT_MAP || code === c.EXT_SET ? `${name}(${fields})` : name;
  return { ...container(label, count, type.step, end, how), firstKey: type.firstKey };
}

function readArrays(bytes: Bytes, name: string, end: number): Item {
  const kind = bytes.uint(1);
  const count = bytes.count();
  bytes.skip(count * (ELEMENT_BYTES[kind] ?? 1));
  return container(plural(count, name, "element"), 1, () => "[][]", end);
}

function readTuples(bytes: Bytes, name: string, end: number): Item {
  const width = bytes.count();
  return container(plural(bytes.count(), name, "element"), width, index => `[][${index}]`, end);
}

function readSplit(bytes: Bytes, name: string, end: number): Item {
  const count = bytes.count();
  bytes.skip(Math.ceil(count / 8));
  return container(plural(count, name, "element"), 2, at => `.list(${at})`, end);
}

function readRecords(bytes: Bytes, name: string, end: number): Item {
  if (!bytes.isAt("array")) bytes.fail("expected record keys");
  const count = bytes.token().size;
  const keys: string[] = [];
  for (let i = 0; i < count; i++) keys.push(bytes.string());
  const type = plural(bytes.count(), name, "element");
  return container(type, count, index => `[]${memberStep(1, keys[index])}`, end);
}
