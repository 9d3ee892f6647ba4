import { InvalidArgumentError } from "../../base/errors.ts";
import { formatOf, parseFormat, Type, type TypeInfo } from "../format.ts";
import type { StoredField, StoredSchema } from "../stored.ts";
import { check, type Fields, type FlatTable, unsupported } from "./flatbuffers.ts";

// The field indexes in this file come from Arrow's Schema.fbs.

type Parameter = readonly [name: keyof TypeInfo, bytes: 1 | 2 | 4, fallback?: number];

/** The leading integer fields of each type's FlatBuffers table. */
const PARAMETERS: Readonly<Record<number, readonly Parameter[]>> = {
  [Type.Int]: [
    ["bitWidth", 4],
    ["signed", 1],
  ],
  [Type.Float]: [["precision", 2]],
  [Type.Decimal]: [
    ["precision", 4],
    ["scale", 4],
    ["bitWidth", 4, 128],
  ],
  [Type.Date]: [["unit", 2, 1]],
  [Type.Time]: [
    ["unit", 2, 1],
    ["bitWidth", 4, 32],
  ],
  [Type.Timestamp]: [["unit", 2]],
  [Type.Interval]: [["unit", 2]],
  [Type.Duration]: [["unit", 2, 1]],
  [Type.FixedSizeBinary]: [["stride", 4]],
  [Type.FixedSizeList]: [["stride", 4]],
  [Type.Union]: [["mode", 2]],
};

const LISTS: readonly number[] = [Type.List, Type.LargeList, Type.ListView, Type.LargeListView, Type.FixedSizeList];

/** Maximum scale of a decimal, because the libraries compute `10 ** scale`. The widest decimals have 76 digits. */
const MAX_SCALE = 1000;

/** Reads a schema, and records each dictionary-encoded field's id in `ids`. @throws RangeError, InvalidArgumentError */
export function readSchema(schema: FlatTable, ids: Map<StoredField, bigint>): StoredSchema {
  return { fields: schema.tables(1).map(field => readField(field, ids)), ...readMetadata(schema, 2) };
}

/** Whether the column data is big-endian. The metadata is always little-endian. @throws RangeError */
export function isBigEndian(schema: FlatTable): boolean {
  const endianness = schema.number(0, 2);
  check(endianness === 0 || endianness === 1);
  return endianness === 1;
}

function readMetadata(owner: FlatTable, index: number): { metadata?: Map<string, string> } {
  const pairs = owner.tables(index);
  return pairs.length === 0 ? {} : { metadata: new Map(pairs.map(pair => [pair.string(0), pair.string(1)])) };
}

function readField(table: FlatTable, ids: Map<StoredField, bigint>, column = table.string(0)): StoredField {
  const typeId = table.number(2, 1);
  const type = table.table(3);
  const children = table.tables(5).map(child => readField(child, ids, column));
  const format = readFormat(typeId, type, children.length, column);
  checkChildren(parseFormat(format), children);
  const values = {
    format,
    ...(children.length > 0 && { children }),
    ...(typeId === Type.Map && { keysSorted: Boolean(type?.number(0, 1)) }),
  };
  const own = { name: table.string(0), nullable: table.number(1, 1) !== 0, ...readMetadata(table, 6) };
  const encoding = table.table(4);
  if (encoding === undefined) return { ...own, ...values };
  const indexType = encoding.table(1);
  const field = {
    ...own,
    format: indexType === undefined ? "i" : readFormat(Type.Int, indexType, 0, column),
    dictionary: { name: "", nullable: true, ...values },
    ordered: encoding.number(2, 1) !== 0,
  };
  ids.set(field, encoding.bigint(0));
  return field;
}

/** @throws InvalidArgumentError for a type of a later version of Arrow, or for the wide integers of polars */
function checkSupported(typeId: number, type: FlatTable | undefined, column: string): void {
  const bits = typeId === Type.Int ? type?.number(0, 4) : undefined;
  const isWide = bits === 128 || bits === 256;
  if (!isWide && typeId <= Type.LargeListView) return;
  const name = isWide ? `${type!.number(1, 1) ? "Int" : "UInt"}${bits}` : `with the id ${typeId}`;
  const advice = `Cast it to ${isWide ? "Int64, Decimal or String" : "another type"}, or leave it out.`;
  throw unsupported(`the type ${name} of column ${JSON.stringify(column)}`, advice);
}

function readFormat(typeId: number, type: FlatTable | undefined, childCount: number, column: string): string {
  checkSupported(typeId, type, column);
  const parameters = (PARAMETERS[typeId] ?? []).map(
    ([name, bytes, fallback = 0], i) => [name, type?.number(i, bytes, fallback) ?? fallback] as const,
  );
  const typeIds = typeId === Type.Union ? type?.numbers(1, 4) : undefined;
  const format = formatOf({
    typeId,
    ...Object.fromEntries(parameters),
    timezone: typeId === Type.Timestamp ? type?.string(1) : undefined,
    typeIds: typeIds?.length ? typeIds : Array.from({ length: childCount }, (_, i) => i),
  });
  // An out-of-range parameter does not survive a round trip through the format string, so parse it back and compare.
  check(format !== undefined);
  const facts = parseFormat(format);
  check(parameters.every(([name, value]) => Number(facts[name]) === value));
  check((facts.stride ?? 0) >= 0 && Math.abs(facts.scale ?? 0) <= MAX_SCALE);
  check(typeId !== Type.Decimal || [32, 64, 128, 256].includes(facts.bitWidth!));
  return format;
}

function checkChildren({ typeId, typeIds }: TypeInfo, children: readonly StoredField[]): void {
  const [first] = children;
  if (typeId === Type.Map) check(children.length === 1 && first!.format === "+s" && first!.children?.length === 2);
  else if (typeId === Type.RunEndEncoded) check(children.length === 2 && /^[sil]$/.test(first!.format));
  else if (typeId !== Type.Struct) check(children.length === (typeIds?.length ?? (LISTS.includes(typeId) ? 1 : 0)));
}

/** Builds a schema's FlatBuffers table. Adds an id to `ids` for each dictionary field. @throws InvalidArgumentError */
export function writeSchema({ fields, metadata }: StoredSchema, ids: Map<StoredField, number>): Fields {
  return [undefined, { tables: fields.map(field => writeField(field, ids)) }, writeMetadata(metadata)];
}

function writeMetadata(metadata: ReadonlyMap<string, string> | undefined): Fields[number] {
  return metadata && { tables: Array.from(metadata, pair => pair.map(String)) };
}

function writeField(field: StoredField, ids: Map<StoredField, number>): Fields {
  const values = field.dictionary ?? field;
  if (values.dictionary !== undefined) {
    throw new InvalidArgumentError(
      `column ${JSON.stringify(field.name)} is a dictionary of a dictionary, which Arrow's IPC format cannot describe`,
      {},
      "Read the table through the API instead.",
    );
  }
  if (field.dictionary !== undefined) ids.set(field, ids.size);
  // Mark a map's entries as non-nullable: apache-arrow allows nullable entries, but pyarrow rejects them.
  const children = values.format === "+m" ? [{ ...values.children![0]!, nullable: false }] : (values.children ?? []);
  return [
    field.name,
    field.nullable,
    parseFormat(values.format).typeId,
    { table: writeType(values) },
    field.dictionary && { table: [ids.get(field), { table: writeType(field) }, field.ordered] },
    { tables: children.map(child => writeField(child, ids)) },
    writeMetadata(field.metadata),
  ];
}

function writeType({ format, keysSorted }: StoredField): Fields {
  const facts = parseFormat(format);
  const parameters = (PARAMETERS[facts.typeId] ?? []).map(([name]) => Number(facts[name]));
  if (facts.timezone) return [...parameters, facts.timezone];
  if (facts.typeIds) return [...parameters, { numbers: facts.typeIds, bytes: 4 }];
  return facts.typeId === Type.Map ? [keysSorted] : parameters;
}
