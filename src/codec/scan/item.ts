import { ELEMENT_BYTES, viewName } from "../buffers/typed-array.ts";
import { compositeOf, labelOf } from "../registry/by-code.ts";
import { bigIntFromBytes } from "../types/scalars.ts";
import * as c from "../wire/constants.ts";
import { elementStep, memberStep, type Step, showKey } from "../wire/path.ts";
import type { Bytes } from "./bytes.ts";
import type { Tables } from "./tables.ts";

/** How a part of a value was encoded; see `ExplainedPart.how`. */
export type How = "copied" | "shared" | "reducer" | "code" | "reference" | "again";

/** Labels and encodings of the extensions that `readPayload` has no case for, unless their type has a fitting label. */
const EXTENSIONS: ReadonlyMap<number, readonly [name: string, how?: How]> = new Map([
  [c.EXT_WITH_EXTRAS, ["object with extras"]],
  [c.EXT_INVALID_DATE, ["invalid Date"]],
  [c.EXT_NULL_OBJECT, ["object without prototype"]],
  [c.EXT_SPARSE_ARRAY, ["sparse array"]],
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
  /** The value of a primitive. Paths need it if the item is a map key. */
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
  /** Whether the children are the fields of a `Composite`. */
  readonly isComposite?: boolean;
}

const noStep: Step = () => "";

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
  if (kind === "binary") {
    bytes.skip(size);
    return leaf(`Uint8Array(${size})`, null);
  }
  if (kind === "extension") return readExtension(bytes, size, bytes.uint(1), tables);
  const shape = tables?.readShape(bytes, lead);
  if (shape !== undefined) return container(shape.type, shape.keys.length, index => memberStep(1, shape.keys[index]));
  if (lead >= c.NIL && lead <= c.TRUE) return leaf(WORDS[lead - c.NIL]!, null, lead < c.FALSE ? null : lead === c.TRUE);
  const value = bytes.number(lead, size);
  return typeof value === "bigint" && !Number.isSafeInteger(Number(value)) ? bigint(value) : number(Number(value));
}

/** Previews show the digits only of BigInts up to this size. */
const MAX_BIGINT_BYTES = 32;

const WORDS = ["null", "reserved byte", "false", "true"];

function number(value: number): Item {
  return leaf("number", Object.is(value, -0) ? "-0" : String(value), value);
}

function bigint(value: bigint): Item {
  return leaf("bigint", String(value), value);
}

function text(value: string): Item {
  return leaf("string", showKey(value), value);
}

/** Formats a label such as `array, 3 elements`. */
function plural(count: number, name: string, unit: string): string {
  const units = unit === "property" ? "properties" : `${unit}s`;
  return `${name}, ${count} ${count === 1 ? unit : units}`;
}

function readExtension(bytes: Bytes, size: number, code: number, tables: Tables | null): Item {
  const end = bytes.p + size;
  if (end > bytes.bytes.length) bytes.fail("the message is cut off");
  if (code === c.EXT_REPEATED_STRING && tables !== null) {
    const value = tables.readString(bytes, size);
    return leaf("string, repeated", showKey(value), value, "again");
  }
  const item = readPayload(bytes, size, code, end);
  if (item.count === 0 && item.end < 0) bytes.p = end;
  return item;
}

/** Reads as much of an extension as its label needs. Its children, if any, follow. */
function readPayload(bytes: Bytes, size: number, code: number, end: number): Item {
  const list = (name: string, count: number) => plural(count, name, "element");
  const lengthOf = (kind: number) => (size - 1) / (ELEMENT_BYTES[kind] ?? 1);
  const elements = (name: string, how?: How) => {
    const kind = bytes.uint(1);
    return leaf(list(name, lengthOf(kind)), viewName(kind), undefined, how);
  };
  switch (code) {
    case c.EXT_CONSTANT:
      return leaf(bytes.uint(1) === c.CONSTANT_HOLE ? "hole" : "undefined", null);
    case c.EXT_WIDE_TEXT:
      return { ...text(bytes.wide(size)), type: "string, UTF-16" };
    case c.EXT_BIGINT:
      return size > MAX_BIGINT_BYTES
        ? leaf("bigint", null)
        : bigint(bigIntFromBytes(bytes.bytes.subarray(bytes.p, end)));
    case c.EXT_SYMBOL:
      bytes.skip(1);
      return leaf("symbol", null, Symbol(bytes.string()));
    case c.EXT_BACK_REFERENCE:
      return leaf("back reference", String(bytes.uint(size)), undefined, "again");
    case c.EXT_REFERENCE:
      return leaf("reference", String(bytes.uint(size)), undefined, "reference");
    case c.EXT_OUT_OF_BAND: {
      const buffer = bytes.uint(size);
      return { ...leaf(`buffer ${buffer}`, "out of band", undefined, "shared"), buffer };
    }
    case c.EXT_NAMED:
      return leaf("name of a class or function", JSON.stringify(bytes.string()), undefined, "reference");
    case c.EXT_INLINE_VIEW: {
      const kind = bytes.uint(1);
      return leaf(`${viewName(kind)}(${lengthOf(kind)})`, null);
    }
    case c.EXT_VIEW: {
      const [kind, at, length] = [bytes.uint(1), bytes.count(), bytes.count()];
      return container(`${viewName(kind)}(${length})${at === 0 ? "" : ` at byte ${at}`}`, 1, noStep, end);
    }
    case c.EXT_PACKED_ARRAY:
      return container("array", 1, noStep, end);
    case c.EXT_PACKED_SET:
      return container("Set", 1, noStep, end);
    case c.EXT_PACKED_MAP:
      return container("Map", 2, at => (at === 0 ? ".keys()" : ".values()"), end);
    case c.EXT_NUMBERS:
      return elements("numbers, packed");
    case c.EXT_DATES:
      return elements("Dates, packed");
    case c.EXT_BACK_REFERENCES:
      return elements("back references", "again");
    case c.EXT_STRINGS:
      bytes.skip(1);
      return leaf(list("strings, packed", bytes.count()), null);
    case c.EXT_DICTIONARY:
      return container("strings, by dictionary", 2, at => (at === 0 ? ".entries()" : ".indexes()"), end);
    case c.EXT_RECORDS: {
      if (!bytes.isAt("array")) bytes.fail("expected record keys");
      const keys: string[] = [];
      for (let left = bytes.token().size; left > 0; left--) keys.push(bytes.string());
      return container(
        list("records, by column", bytes.count()),
        keys.length,
        at => `[]${memberStep(1, keys[at])}`,
        end,
      );
    }
    case c.EXT_TUPLES: {
      const width = bytes.count();
      return container(list("tuples, by column", bytes.count()), width, at => `[][${at}]`, end);
    }
    case c.EXT_ARRAYS: {
      const [kind, count] = [bytes.uint(1), bytes.count()];
      bytes.skip(count * (ELEMENT_BYTES[kind] ?? 1));
      return container(list("arrays, by element", count), 1, () => "[][]", end);
    }
    case c.EXT_SPLIT: {
      const count = bytes.count();
      bytes.skip(Math.ceil(count / 8));
      return container(list("split list", count), 2, at => `.list(${at})`, end);
    }
    default:
      return readFieldsHeader(bytes, code, end);
  }
}

function readFieldsHeader(bytes: Bytes, code: number, end: number): Item {
  const [name, how] = EXTENSIONS.get(code) ?? [
    labelOf(code) ?? `unknown extension type ${code < 0x80 ? code : code - 0x100}`,
  ];
  const type = compositeOf(code);
  if (type === undefined) return leaf(name, null, undefined, how);
  if (!bytes.isAt(type.pairs ? "map" : "array"))
    bytes.fail(`${name} must contain ${type.pairs ? "a map" : "an array"}`);
  const fields = bytes.token().size;
  const count = type.pairs ? fields * 2 : fields;
  const label = code === c.EXT_MAP || code === c.EXT_SET ? `${name}(${fields})` : name;
  return { ...container(label, count, type.step, end, how), firstKey: type.firstKey, isComposite: true };
}
