/** Builds a collection from a file of records, for `plasmid put` and for PUT requests. */

import type { Table } from "@uwdata/flechette";
import { isPlainObject } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { decodeTextStream, EncodingError, encodingNamed, encodingOf } from "../base/text/text-file.ts";
import { SharedList, SharedMap, SharedSet } from "../collections/index.ts";
import { Builder } from "../collections/write/builder.ts";
import { getOrInsertComputed } from "../runtime/values/maps.ts";
import { loadArrow, openArrow } from "./arrow.ts";
import { type Cell, Group, rowsOf, uniqueNames } from "./cells.ts";
import { type Chunks, type Input, readAll } from "./chunks.ts";
import { COLUMN_TYPES, columnsOf } from "./csv-columns.ts";
import { type CsvOptions, delimiterNamed } from "./csv-dialect.ts";
import { CsvReader } from "./csv-records.ts";
import { checkLength } from "./csv-rows.ts";
import { explainRecords, isArrow, type RecordAdvice, reasonOf, startOfText } from "./file-formats.ts";
import { setOwn } from "./json-parser.ts";
import { type InputRecord, JsonRecordReader, MAX_RECORD_LENGTH, RecordError } from "./json-records.ts";
import { Members } from "./members.ts";
import { parseText } from "./parse-json.ts";
import { Scalar } from "./scalars.ts";

export const COLLECTION_KINDS = ["map", "set", "list"] as const;
/** Their constructors take a layout, and are private only to keep them out of the public API. */
const CLASSES = { map: SharedMap, set: SharedSet, list: SharedList };
const FORMAT_NAMES = { json: "JSON", jsonLines: "JSON", arrow: "Arrow", csv: "CSV", lines: "text" };
/** Matches an object, an array, or a number on its own line. A CSV header is none of these. */
const JSON_START = /^\s*(?:\{\s*["}]|\[\s*[[\]{"\d-]|-?[\d.]+(?:[\r\n]|$))/;

export interface CollectionRequest extends CsvOptions, RecordAdvice {
  readonly sorted: boolean;
  /** The declared format of the input, from an option, an extension or a media type. Arrow is also detected. */
  readonly format: keyof typeof FORMAT_NAMES | undefined;
  /** Without a `format`, the input is then CSV, unless it starts as JSON. */
  readonly hasCsvExtension?: boolean;
  /** The encoding of CSV or lines without a byte-order mark, as `encodingNamed` returns it. Default: UTF-8. */
  readonly encoding?: string | undefined;
  /** Builds an array instead of a SharedList. */
  readonly isArray?: boolean;
  /** Names the input in messages. */
  readonly source: string;
  /** Called with the size of each part of a table as it is expanded. Throws to set a limit. */
  onExpand?(bytes: number): void;
  /** Called with bytes that count as further input, such as those that decompressing a table will produce. */
  readonly onDecompress?: ((bytes: number) => void) | undefined;
}

export interface ReadValue {
  readonly value: unknown;
  /** Whether the input has no content at all, not even `[]`, as when the program that should write it has failed. */
  readonly isBlank: boolean;
  /** Whether the input is one JSON value, which was taken as the only record. */
  readonly isOneValue?: boolean;
  readonly warning?: string;
  /** Returns the `warning` for a merge into `old`. */
  mergeWarning?(old: unknown): string | undefined;
}

/** Returns what is wrong with a combination of options, if anything. */
export function requestProblem(
  request: CollectionRequest,
  { merge, replace, encoding }: { merge?: boolean; replace?: boolean; encoding?: string | undefined },
): string | undefined {
  const { as, key, sorted, format, header, delimiter, option } = request;
  const names = new Set<string>();
  for (const [name, type] of columnsOf(request)) {
    if (!COLUMN_TYPES.includes(type) && (type !== "" || header !== false))
      return `${option("columns")} needs NAME:TYPE for ${JSON.stringify(name)}, with one of ${COLUMN_TYPES.join(", ")}`;
    if (header === false && names.has(name)) return `${option("columns")} repeats the name ${JSON.stringify(name)}`;
    if (name !== "") names.add(name);
  }
  if (delimiter !== undefined && delimiterNamed(delimiter) === undefined)
    return `${option("delimiter")} needs the word tab, or one character other than a quote or a line break, not ${JSON.stringify(delimiter)}`;
  if (encoding !== undefined && encodingNamed(encoding) === undefined)
    return `${option("encoding")} needs a name such as windows-1252, iso-8859-2, shift_jis or utf-16le, not ${JSON.stringify(encoding)}`;
  if (format === "lines" && as === "map") return `lines have no keys: use ${option("as", "set")}, or a list`;
  if (merge && replace)
    return `${option("merge")} keeps the other entries, so it does not go with ${option("replace")}`;
  if (merge && as === "list") return `${option("merge")} needs a map or a set: a list has no keys`;
  if (key !== undefined && as !== "map")
    return `${option("key")} builds a map, so it does not go with ${option("as", as)}`;
  return sorted && as === "list" ? `${option("sorted")} needs a map or a set: a list keeps its order` : undefined;
}

/** Also accepts a path as jq writes it, such as `.results[0].rows[]`. Returns undefined for the top level. */
export function pathOf(steps: readonly string[]): string | undefined {
  const path = steps
    .join(".")
    .replace(/\[(\d+)\]/g, ".$1")
    .replace(/\[\]$/, "")
    .replace(/^\$?\.+/, "");
  return path === "" ? undefined : path;
}

/** @throws RecordError with a complete message if the input is invalid; any error of the input's chunks */
export async function readCollection(input: Input, request: CollectionRequest): Promise<ReadValue> {
  const { as, path, sorted, source, encoding, option } = request;
  const head = startOfText(input.head, encoding);
  const startsAsJson = request.header === undefined && JSON_START.test(head);
  const isCsv = request.hasCsvExtension && !startsAsJson;
  const format = isArrow(input.head) ? "arrow" : (request.format ?? (isCsv ? "csv" : "json"));
  const isJson = format === "json" || format === "jsonLines";
  const isText = format === "csv" || format === "lines";
  const isBinary = head.includes("\0");
  const csv = format === "csv" ? new CsvReader(head, request) : undefined;
  const allowsObject = as === "map" && request.key === undefined;
  const reader = new JsonRecordReader({ path, allowsObject, holdsRecords: first => holdsRecords(request, first) });
  const members = new Members(request);
  let isWholeTable = false;
  async function* readTable(): AsyncGenerator<Iterable<InputRecord>> {
    const bytes = await readAll(input.chunks);
    isWholeTable = hasArrowEnd(bytes);
    yield await rowsIn(bytes, request);
  }
  let encodingWarning: string | undefined;
  /** Most encodings accept any bytes, but their text is hardly ever valid UTF-8 too, unless it is ASCII. */
  async function* checkedForUtf8(): Chunks {
    const decoder = new TextDecoder("utf-8", { fatal: true });
    let [isValid, isAscii] = [true, true];
    for await (const chunk of input.chunks) {
      const text: string | undefined = isValid ? attempt(() => decoder.decode(chunk, { stream: true })) : undefined;
      isValid = text !== undefined;
      isAscii &&= !/\P{ASCII}/u.test(text ?? "");
      yield chunk;
    }
    if (isValid && !isAscii)
      encodingWarning = `${source} was read as ${encoding}, but is valid UTF-8, so its text may be garbled: use ${option("encoding", "utf-8")}`;
  }
  function batches(): AsyncIterable<Iterable<InputRecord>> {
    const json = readJson(input, reader);
    if (isJson) return allowsObject && format === "json" ? spreadObject(json, request) : json;
    if (path !== undefined) throw new RecordError(`only JSON needs a path: omit ${request.option("path")}`);
    if (!isText) return readTable();
    if (isBinary) throw new SyntaxError("it has zero bytes, so it is not in UTF-8");
    const isUtf = encodingOf(input.head, encoding).startsWith("utf-");
    const texts = decodeTextStream(isUtf ? input.chunks : checkedForUtf8(), encoding);
    if (csv === undefined) return readLines(texts);
    if (!startsAsJson) return csv.read(texts);
    const advice = `if it is CSV, add ${option("header")} or ${option("no-header")}`;
    throw new SyntaxError(`it starts with a JSON value instead of a header: ${advice}`);
  }
  function explained(error: unknown): unknown {
    const isSyntax = error instanceof SyntaxError || error instanceof TypeError;
    if (!isSyntax && !(error instanceof RecordError)) return error;
    // The first cell of a CSV file can be valid JSON.
    const isKnown = isArrow(input.head) || members.count > 1 || (isText && !isBinary);
    const advice = isText ? { ...request, key: undefined } : request;
    const explanation = isKnown ? undefined : explainRecords(input.head, input.isCompressed, advice);
    const problem = isSyntax || explanation !== undefined ? ` is not valid ${FORMAT_NAMES[format]}:` : ",";
    const isUtf16 = isBinary && (explanation?.includes("UTF-16") ?? true);
    const example = isUtf16 ? `utf-16${input.head[0] === 0 ? "be" : "le"}` : "windows-1252";
    const remedy =
      isText && (isUtf16 || error instanceof EncodingError)
        ? `, or name its encoding, as in ${option("encoding", example)}`
        : "";
    return new RecordError(`${source}${problem} ${reasonOf(error, explanation)}${remedy}`, { cause: error });
  }
  // `fromAsync` would await each member, which takes longer than parsing it.
  const builder = new Builder();
  const array: unknown[] = [];
  // In a function of its own, so that the optimizing compiler need not compile all of this one.
  function add(records: Iterable<InputRecord>): void {
    for (const record of records) {
      const member = members.of(record);
      if (as === "map") builder.addEntry(member);
      else if (as === "set") builder.addKey(member);
      else if (request.isArray) array.push(member);
      else builder.addElement(member);
    }
  }
  try {
    for await (const records of batches()) add(records);
  } catch (error) {
    throw explained(error);
  }
  const collection: unknown = request.isArray
    ? array
    : Reflect.construct(CLASSES[as], [as === "list" ? builder.finishList() : await builder.finishKeyedAsync(sorted)]);
  if (as === "list" && path === undefined && reader.arrays > 0 && reader.values > 1)
    throw new RecordError(
      `${source} has an array among several values: to make each value one element, ${request.howToRead("jsonLines")}`,
    );
  // Unless the input is said to be JSON Lines, the lines of a collection with array keys look like arrays of records.
  const mayBeLines =
    request.format === undefined && request.key === undefined && path === undefined && reader.arrays > 1;
  const warning = mayBeLines
    ? `${source} has several arrays, whose elements were read as records: for keys that are arrays, ${request.howToRead("jsonLines")}`
    : members.warning(collection instanceof SharedMap ? collection.size : members.count);
  const allWarnings = () =>
    [members.count === 0 ? `${source} has no records` : (warning ?? []), encodingWarning ?? [], csv?.warnings ?? []]
      .flat()
      .join("; ") || undefined;
  return {
    value: collection,
    isBlank: isJson ? reader.values === 0 : members.count === 0 && !isWholeTable,
    isOneValue: reader.values === 1 && reader.arrays === 0,
    warning: allWarnings(),
    mergeWarning(old) {
      csv?.checkMerge(old, collection);
      return allWarnings();
    },
  };
}

/** Whether a top-level array holds the members, or is one itself, such as a line of a map's JSON Lines. */
function holdsRecords({ as, key, format }: CollectionRequest, first: string): boolean {
  const isLine = format === "jsonLines";
  if (as !== "map") return !isLine;
  // In JSON, `[[` starts an array of pairs. In JSON Lines, it starts one pair whose key is an array.
  if (first === "[") return !isLine;
  return key === undefined ? first === "]" : !/["\d-]/.test(first);
}

async function* readJson({ chunks }: Input, reader: JsonRecordReader): AsyncGenerator<Iterable<InputRecord>> {
  for await (const text of decodeTextStream(chunks)) yield reader.read(text);
  yield reader.read("", true);
}

/** Yields the lines that are not blank. They are trimmed, because an invisible space would make a lookup miss. */
async function* readLines(texts: AsyncIterable<string>): AsyncGenerator<InputRecord[]> {
  let [rest, line] = ["", 0];
  const records = (lines: string[]) =>
    lines.map(text => ({ value: text.trim(), line: ++line })).filter(({ value }) => value !== "");
  for await (const text of texts) {
    const lines = text.split(/[\r\n]/);
    lines[0] = rest + lines[0];
    checkLength({ line: line + 1 }, lines[0].length, "line");
    rest = lines.pop()!;
    yield records(lines);
  }
  yield records([rest]);
}

/** If the input is a single object (a map's JSON form), yields its `[key, value]` pairs. Other input is unchanged. */
async function* spreadObject(
  batches: AsyncIterable<Iterable<InputRecord>>,
  { onDecompress }: CollectionRequest,
): AsyncGenerator<Iterable<InputRecord>> {
  let object: InputRecord | undefined;
  let count = 0;
  function* withoutObject(records: Iterable<InputRecord>): Generator<InputRecord> {
    for (const record of records) {
      if (count++ === 0 && record.index === undefined && isPlainObject(record.value)) object = record;
      // If more records follow, the first object was a record too. Yield it, so that it is rejected as not a pair.
      else yield object ?? record;
    }
  }
  for await (const records of batches) yield withoutObject(records);
  if (object === undefined) return;
  const { value, ...place } = object;
  const properties = value as Record<string, unknown>;
  const keys = Object.keys(properties);
  // Raise the memory limit per key. Even a short entry takes about 200 bytes, so ordinary objects would reach it.
  onDecompress?.(keys.length * VALUE_BYTES);
  // Create the pairs lazily, because together they would take more memory than the object.
  yield keys.values().map(key => ({ value: [key, properties[key]], ...place }));
}

/** Whether the end marker is present. It is optional, but a schema without one suggests that the writer failed. */
function hasArrowEnd(bytes: Uint8Array): boolean {
  const end = Buffer.from(bytes.subarray(-8)).toString("latin1");
  return end === "\xff\xff\xff\xff\0\0\0\0" || end.endsWith("ARROW1");
}

async function rowsIn(
  bytes: Uint8Array,
  { onExpand = () => {}, onDecompress }: CollectionRequest,
): Promise<Iterable<InputRecord>> {
  await loadArrow();
  const { convertedBytes = 0, read } = asSyntax(() => openArrow(bytes));
  onExpand(convertedBytes);
  onDecompress?.(convertedBytes);
  return tableRecords(asSyntax(read), onExpand);
}

function asSyntax<T>(read: () => T): T {
  try {
    return read();
  } catch (cause) {
    throw new SyntaxError((cause as Error).message, { cause });
  }
}

/** About what a value takes in the heap, apart from the contents of a string. */
const VALUE_BYTES = 8;

/**
 * Yields the rows of a table as plain objects. docs/reference/data-formats.md lists the conversions.
 *
 * @param onRow gets the approximate size of each row, because a small table can repeat a long value in millions of rows
 * @throws RecordError if a row is too large
 */
function* tableRecords(table: Table, onRow: (bytes: number) => void): Generator<InputRecord> {
  const rows = rowsOf(table);
  const namesOf = new Map<readonly string[], readonly string[]>();
  let [index, bytes] = [0, 0];
  const convert = (cell: Cell): unknown => {
    if (typeof cell === "bigint") return Number.isSafeInteger(Number(cell)) ? Number(cell) : cell;
    if (cell instanceof Scalar) return scalarValue(cell);
    if (cell === null || typeof cell === "number" || typeof cell === "boolean") return cell;
    bytes += cell instanceof Group ? VALUE_BYTES * cell.length : cell.length;
    if (bytes > MAX_RECORD_LENGTH)
      throw new RecordError(`index ${index}: the row is larger than the limit of ${MAX_RECORD_LENGTH} bytes`);
    // A copy, because a view would be stored with the table's whole buffer.
    if (!(cell instanceof Group)) return typeof cell === "string" ? cell : new Uint8Array(cell);
    if (cell.names === undefined) return Array.from({ length: cell.length }, (_, i) => convert(cell.at(i)));
    const record = {};
    getOrInsertComputed(namesOf, cell.names, uniqueNames).forEach((name, i) => {
      setOwn(record, name, convert(cell.at(i)));
    });
    return record;
  };
  for (; index < rows.length; index++) {
    bytes = 0;
    const value = convert(rows.at(index));
    onRow(bytes);
    yield { value, line: undefined, index };
  }
}

/** Returns the value of a scalar's JSON, with exact integers. A decimal with a fraction stays text, which cannot round. */
function scalarValue({ json }: Scalar): unknown {
  return /^-?\d+[.e]/.test(json) ? json : parseText(json.replace(/"(-?\d+)"/g, "$1"), String);
}
