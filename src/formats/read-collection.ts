/** Builds a collection from a file of records, for `plasmid put` and for PUT requests. */

import type { Table } from "@uwdata/flechette";
import { countLineBreaks, decodeTextStream, EncodingError, encodingNamed } from "../base/text/text-file.ts";
import { SharedList, SharedMap, SharedSet } from "../collections/index.ts";
import { Builder } from "../collections/write/builder.ts";
import { loadArrow, openArrow } from "./arrow.ts";
import { type Cell, NestedCell, rowsOf, uniqueNames } from "./cells.ts";
import { type Input, readAll } from "./chunks.ts";
import { COLUMN_TYPES, columnsOf } from "./csv-columns.ts";
import { type CsvOptions, delimiterNamed, lineRangesOf } from "./csv-dialect.ts";
import { CsvReader } from "./csv-records.ts";
import { checkLength } from "./csv-rows.ts";
import { explainRecords, isArrow, mayBeValid, type RecordAdvice, reasonOf, startOfText } from "./file-formats.ts";
import { setOwn } from "./json-parser.ts";
import { type InputRecord, JsonRecordReader, MAX_RECORD_LENGTH, RecordError } from "./json-records.ts";
import { fail, Members } from "./members.ts";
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
  /** The encoding of CSV or lines without a byte-order mark, as `encodingNamed` returns it. */
  readonly encoding?: string | undefined;
  /** The default for `encoding`, from a media type. Default: UTF-8. */
  readonly charset?: string | undefined;
  /** Whether a record may replace an earlier one with the same key. */
  readonly allowsDuplicates?: boolean | undefined;
  /** Whether a path was given, if only that of the top level, which confirms that it wraps no records. */
  readonly hasPath?: boolean;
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
  /** @throws RecordError with a complete message if a merge into `old` would change the types of its values */
  checkMerge?(old: unknown): void;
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
  if (lineRangesOf(request) === undefined)
    return `${option("skip-line")} needs line numbers from 1, such as 2 or 1-3,9, not ${JSON.stringify(request.skippedLines!.join())}`;
  if (encoding !== undefined && encodingNamed(encoding) === undefined)
    return `${option("encoding")} needs a name such as windows-1252, iso-8859-2, shift_jis or utf-16le, not ${JSON.stringify(encoding)}`;
  if (format === "lines" && as === "map") return `lines have no keys: use ${option("as", "set")}, or a list`;
  if (request.allowsDuplicates && as !== "map") return `${option("allow-duplicates")} needs a map`;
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
  const { as, path, sorted, source, option } = request;
  const encoding = request.encoding ?? request.charset;
  const head = startOfText(input.head, encoding);
  const startsAsJson = request.header === undefined && JSON_START.test(head);
  const isCsv = request.hasCsvExtension && !startsAsJson;
  const format = isArrow(input.head) ? "arrow" : (request.format ?? (isCsv ? "csv" : "json"));
  const isJson = format === "json" || format === "jsonLines";
  const isText = format === "csv" || format === "lines";
  const isUtf16 = isUnmarkedUtf16(head);
  const explain = () =>
    explainRecords(input.head, input.isCompressed, isText ? { ...request, key: undefined } : request);
  const isBinary = isUtf16 || (head.includes("\0") && explain() !== undefined);
  const csv = format === "csv" ? new CsvReader(head, request) : undefined;
  const allowsObject = as === "map" && request.key === undefined && (format === "json" || path !== undefined);
  const reader = new JsonRecordReader({ path, allowsObject, holdsRecords: first => holdsRecords(request, first) });
  const members = new Members(request);
  let isWholeTable = false;
  async function* readTable(): AsyncGenerator<Iterable<InputRecord>> {
    const bytes = await readAll(input.chunks);
    isWholeTable = hasArrowEnd(bytes);
    yield await rowsIn(bytes, request);
  }
  function batches(): AsyncIterable<Iterable<InputRecord>> {
    if (isJson) return readJson(input, reader);
    if (path !== undefined) throw new RecordError(`only JSON needs a path: omit ${request.option("path")}`);
    if (!isText) return readTable();
    if (isBinary) throw new SyntaxError("it has zero bytes, so it is not in UTF-8");
    const decoded = decodeTextStream(input.chunks, encoding);
    const texts =
      request.encoding === undefined ? withoutNul(decoded, option("encoding", encoding ?? "utf-8")) : decoded;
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
    const explanation = isKnown ? undefined : explain();
    if (mayBeValid(error.cause, explanation))
      return new RecordError(`${source} cannot be stored: ${error.message}`, { cause: error });
    const problem = isSyntax || explanation !== undefined ? ` is not valid ${FORMAT_NAMES[format]}:` : ",";
    const mayBeUtf16 = isBinary && (explanation?.includes("UTF-16") ?? true);
    const example = mayBeUtf16 ? `utf-16${input.head[0] === 0 ? "be" : "le"}` : "windows-1252";
    const remedy =
      isText && (mayBeUtf16 || error instanceof EncodingError)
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
      if (reader.objectLine !== undefined) addProperty(record);
      const member = members.of(record);
      if (as === "map") builder.addEntry(member);
      else if (as === "set") builder.addKey(member);
      else if (request.isArray) array.push(member);
      else builder.addElement(member);
    }
  }
  function addProperty(record: InputRecord): void {
    // Raise the memory limit per key. Even a short entry takes about 200 bytes, so ordinary objects would reach it.
    request.onDecompress?.(VALUE_BYTES);
    if (reader.values > 1) members.failObject(reader.objectLine!);
    members.noteProperty(record.value as [string, unknown]);
  }
  try {
    for await (const records of batches()) add(records);
    if (reader.objectLine !== undefined && reader.values > 1) members.failObject(reader.objectLine);
  } catch (error) {
    throw explained(error);
  }
  const asLines = () => request.howToRead("jsonLines");
  if (as === "list" && path === undefined && reader.arrays > 0 && reader.values > 1)
    throw new RecordError(`${source} has an array among several values: to make each value one element, ${asLines()}`);
  // The lines of a collection with array keys look like arrays of records.
  if (request.format === undefined && request.key === undefined && path === undefined && reader.arrays > 1)
    throw new RecordError(
      `${source} has several arrays: add ${option("json")} if their elements are the records, or for keys that are arrays, ${asLines()}`,
    );
  if (isJson && format !== "jsonLines" && members.count === 1 && members.pathAdvice !== undefined)
    throw new RecordError(`${source} is one record, or wraps them. ${members.pathAdvice}. If it is one, ${asLines()}`);
  if (!request.hasPath && members.wrapperAdvice !== undefined)
    throw new RecordError(`${source} is a map, or wraps the records. ${members.wrapperAdvice}`);
  const withSource = (error: unknown) =>
    error instanceof RecordError ? new RecordError(`${source}, ${error.message}`, { cause: error }) : error;
  const checkRepeat = as === "map" && !request.allowsDuplicates ? members.checkRepeat : undefined;
  const finish = async () =>
    as === "list" ? builder.finishList() : await builder.finishKeyedAsync(sorted, checkRepeat);
  const collection: unknown = request.isArray
    ? array
    : Reflect.construct(CLASSES[as], [await finish().catch(error => Promise.reject(withSource(error)))]);
  return {
    value: collection,
    isBlank: isJson ? reader.values === 0 : members.count === 0 && !isWholeTable,
    isOneValue: reader.values === 1 && reader.arrays === 0,
    checkMerge: old => csv?.checkMerge(old, collection),
  };
}

/** Whether the start of a text has a zero byte beside most line breaks, as UTF-16 has in any language. */
function isUnmarkedUtf16(head: string): boolean {
  const padded = head.match(/\0[\r\n]|[\r\n]\0/g)?.length ?? 0;
  return padded > 1 && 2 * padded > countLineBreaks(head);
}

/** Passes text on until it has a NUL, which is a sign of damage or of a wrong encoding. @throws RecordError */
async function* withoutNul(texts: AsyncIterable<string>, confirmation: string): AsyncGenerator<string> {
  let line = 1;
  for await (const text of texts) {
    const at = text.indexOf("\0");
    line += countLineBreaks(at < 0 ? text : text.slice(0, at));
    if (at >= 0)
      fail({ line }, `the text has a NUL character (a zero byte): remove it, or add ${confirmation} to keep it`);
    yield text;
  }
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
    if (cell instanceof Scalar)
      return scalarValue(
        cell.json ?? fail({ line: undefined, index }, "a string is not valid UTF-8: give its column a binary type"),
      );
    if (cell === null || typeof cell === "number" || typeof cell === "boolean") return cell;
    bytes += cell instanceof NestedCell ? VALUE_BYTES * cell.length : cell.length;
    if (bytes > MAX_RECORD_LENGTH)
      throw new RecordError(`index ${index}: the row is larger than the limit of ${MAX_RECORD_LENGTH} bytes`);
    // A copy, because a view would be stored with the table's whole buffer.
    if (!(cell instanceof NestedCell)) return typeof cell === "string" ? cell : new Uint8Array(cell);
    if (cell.names === undefined) return Array.from({ length: cell.length }, (_, i) => convert(cell.at(i)));
    const record = {};
    namesOf.getOrInsertComputed(cell.names, uniqueNames).forEach((name, i) => {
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
function scalarValue(json: string): unknown {
  return /^-?\d+[.e]/.test(json) ? json : parseText(json.replace(/"(-?\d+)"/g, "$1"), String);
}
