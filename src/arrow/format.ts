import { InvalidArgumentError } from "../base/errors.ts";

/** Arrow's type ids. apache-arrow and flechette use the same numbers. */
export const Type = {
  Dictionary: -1,
  Null: 1,
  Int: 2,
  Float: 3,
  Binary: 4,
  Utf8: 5,
  Bool: 6,
  Decimal: 7,
  Date: 8,
  Time: 9,
  Timestamp: 10,
  Interval: 11,
  List: 12,
  Struct: 13,
  Union: 14,
  FixedSizeBinary: 15,
  FixedSizeList: 16,
  Map: 17,
  Duration: 18,
  LargeBinary: 19,
  LargeUtf8: 20,
  LargeList: 21,
  RunEndEncoded: 22,
  BinaryView: 23,
  Utf8View: 24,
  ListView: 25,
  LargeListView: 26,
} as const;

/** The parameters of a type, without its children. */
export interface TypeInfo {
  readonly typeId: number;
  readonly bitWidth?: number;
  readonly signed?: boolean;
  readonly precision?: number;
  readonly scale?: number;
  /** The unit of a date, time, timestamp, duration or interval. */
  readonly unit?: number;
  readonly timezone?: string | null;
  /** Bytes per FixedSizeBinary value, or elements per FixedSizeList. */
  readonly stride?: number;
  /** Union mode: 0 is sparse, 1 is dense. */
  readonly mode?: number;
  readonly typeIds?: readonly number[];
}

const UNITS = "smun";

/** The format strings of the types that have no parameters. */
const FORMATS = new Map<number, string>([
  [Type.Null, "n"],
  [Type.Binary, "z"],
  [Type.Utf8, "u"],
  [Type.Bool, "b"],
  [Type.List, "+l"],
  [Type.Struct, "+s"],
  [Type.Map, "+m"],
  [Type.LargeBinary, "Z"],
  [Type.LargeUtf8, "U"],
  [Type.LargeList, "+L"],
  [Type.RunEndEncoded, "+r"],
  [Type.BinaryView, "vz"],
  [Type.Utf8View, "vu"],
  [Type.ListView, "+vl"],
  [Type.LargeListView, "+vL"],
]);

/** The format string of a type, as in Arrow's C data interface. */
export function formatOf(type: TypeInfo): string {
  const { bitWidth = 0, precision = 0, scale = 0, unit = 0, stride = 0 } = type;
  switch (type.typeId) {
    case Type.Int: {
      const letter = "csil"[Math.log2(bitWidth) - 3]!;
      return type.signed ? letter : letter.toUpperCase();
    }
    case Type.Float:
      return "efg"[precision]!;
    case Type.Decimal:
      return `d:${precision},${scale}${bitWidth === 128 ? "" : `,${bitWidth}`}`;
    case Type.Date:
      return unit === 0 ? "tdD" : "tdm";
    case Type.Time:
      return `tt${UNITS[unit]}`;
    case Type.Timestamp:
      return `ts${UNITS[unit]}:${type.timezone ?? ""}`;
    case Type.Interval:
      return `ti${"MDn"[unit]}`;
    case Type.Union:
      return `+u${type.mode === 1 ? "d" : "s"}:${[...type.typeIds!].join(",")}`;
    case Type.FixedSizeBinary:
      return `w:${stride}`;
    case Type.FixedSizeList:
      return `+w:${stride}`;
    case Type.Duration:
      return `tD${UNITS[unit]}`;
  }
  const format = FORMATS.get(type.typeId);
  if (format === undefined) throw new InvalidArgumentError(`a column has an unknown type (id ${type.typeId})`);
  return format;
}

const units = [0, 1, 2, 3];
const plain: readonly TypeInfo[] = [
  ...[8, 16, 32, 64].flatMap(bitWidth => [true, false].map(signed => ({ typeId: Type.Int, bitWidth, signed }))),
  ...[0, 1, 2].map(precision => ({ typeId: Type.Float, precision })),
  ...[0, 1].map(unit => ({ typeId: Type.Date, unit })),
  ...units.map(unit => ({ typeId: Type.Time, unit, bitWidth: unit < 2 ? 32 : 64 })),
  ...units.map(unit => ({ typeId: Type.Duration, unit })),
  ...[0, 1, 2].map(unit => ({ typeId: Type.Interval, unit })),
  ...FORMATS.keys().map(typeId => ({ typeId })),
];
const byFormat = new Map(plain.map(facts => [formatOf(facts), facts]));

export function parseFormat(format: string): TypeInfo {
  const known = byFormat.get(format);
  if (known !== undefined) return known;
  const colon = String(format).indexOf(":");
  const parameters = String(format).slice(colon + 1);
  const numbers = parameters === "" ? [] : parameters.split(",").map(Number);
  const kind = colon < 0 ? "" : format.slice(0, colon);
  if (/^ts[smun]$/.test(kind)) {
    return { typeId: Type.Timestamp, unit: UNITS.indexOf(kind[2]!), timezone: parameters === "" ? null : parameters };
  }
  if (numbers.every(Number.isSafeInteger)) {
    const [first = 0, scale = 0, bitWidth = 128] = numbers;
    if (kind === "d") return { typeId: Type.Decimal, precision: first, scale, bitWidth };
    if (kind === "w") return { typeId: Type.FixedSizeBinary, stride: first };
    if (kind === "+w") return { typeId: Type.FixedSizeList, stride: first };
    if (kind === "+us" || kind === "+ud") return { typeId: Type.Union, mode: kind === "+ud" ? 1 : 0, typeIds: numbers };
  }
  throw new InvalidArgumentError(`${JSON.stringify(format)} is not a valid Arrow format string`);
}

/** Bytes per element of a fixed-width type; 0 for all other types. */
export function elementBytes({ typeId, bitWidth = 0, precision = 0, unit = 0, stride = 0 }: TypeInfo): number {
  switch (typeId) {
    case Type.Int:
    case Type.Time:
    case Type.Decimal:
      return bitWidth / 8;
    case Type.Float:
      return 2 << precision;
    case Type.Date:
      return unit === 0 ? 4 : 8;
    case Type.Timestamp:
    case Type.Duration:
      return 8;
    case Type.Interval:
      return 4 << unit;
    case Type.FixedSizeBinary:
      return stride;
    default:
      return 0;
  }
}

const withOffsets = new Set<number>([
  ...[Type.Binary, Type.Utf8, Type.LargeBinary, Type.LargeUtf8],
  ...[Type.List, Type.LargeList, Type.ListView, Type.LargeListView, Type.Map],
]);

/** Whether arrays of a type have offsets into their elements or children. */
export function hasOffsets({ typeId, mode }: TypeInfo): boolean {
  return withOffsets.has(typeId) || (typeId === Type.Union && mode === 1);
}

const withLargeOffsets = new Set<number>([Type.LargeBinary, Type.LargeUtf8, Type.LargeList, Type.LargeListView]);

/** Returns the size in bytes of one offset, for a type that has offsets. */
export function offsetBytes({ typeId }: TypeInfo): 4 | 8 {
  return withLargeOffsets.has(typeId) ? 8 : 4;
}

/** Whether a type is ListView or LargeListView, whose arrays have a buffer of sizes besides the offsets. */
export function isListView({ typeId }: TypeInfo): boolean {
  return typeId === Type.ListView || typeId === Type.LargeListView;
}

/** Whether arrays of a type have a validity bitmap. */
export function hasValidity({ typeId }: TypeInfo): boolean {
  return typeId !== Type.Null && typeId !== Type.Union && typeId !== Type.RunEndEncoded;
}

/** Whether a type has offsets into a buffer of bytes. */
export function isBinary({ typeId }: TypeInfo): boolean {
  return typeId === Type.Binary || typeId === Type.Utf8 || typeId === Type.LargeBinary || typeId === Type.LargeUtf8;
}

/** Whether a type is BinaryView or Utf8View, which have a variable number of data buffers. */
export function isView({ typeId }: TypeInfo): boolean {
  return typeId === Type.BinaryView || typeId === Type.Utf8View;
}

/** The number of buffers in an array of a type, including the validity bitmap but not the data buffers of views. */
export function bufferCount(type: TypeInfo): number {
  switch (type.typeId) {
    case Type.Null:
    case Type.RunEndEncoded:
      return 0;
    case Type.Struct:
    case Type.FixedSizeList:
      return 1;
    case Type.Union:
      return type.mode === 1 ? 2 : 1;
    default:
      return isBinary(type) || isListView(type) ? 3 : 2;
  }
}
