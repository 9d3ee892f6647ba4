import { NameTakenError } from "../../base/errors.ts";
import { encodingNamed } from "../../base/text/text-file.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import type { SharedMap, SharedSet } from "../../collections/index.ts";
import { type ArrowInput, openArrow } from "../../formats/arrow.ts";
import { merged } from "../../formats/change-collection.ts";
import { chunksIn, GzipError, type Input, isGzip, limited, openInput, readAll } from "../../formats/chunks.ts";
import { RecordError } from "../../formats/json-records.ts";
import { parseJsonLines } from "../../formats/parse-json.ts";
import {
  COLLECTION_KINDS,
  type CollectionRequest,
  pathOf,
  type ReadValue,
  readCollection,
  requestProblem,
} from "../../formats/read-collection.ts";
import { isConflict } from "../../native/failure.ts";
import { localText, type ObjectRef } from "../../object/ref.ts";
import { refsOf } from "../../store/access.ts";
import type { PutOptions } from "../../store/options.ts";
import { WITHOUT_COPY } from "../../store/wait/wait-options.ts";
import { CONDITION, type ConditionalPutOptions, NEVER, stillBoundTo } from "../../store/write/put-condition.ts";
import { badBody, badRequest, type HttpError } from "../http/http-error.ts";
import { encodingOfType, parametersOf } from "../http/media-types.ts";
import { declaresGzip } from "../http/message.ts";
import { isConditional, isCreateOnly, unmetPrecondition } from "../http/preconditions.ts";
import { flag, pinOf } from "../http/query.ts";
import {
  ARROW_FILE,
  asBodyOf,
  CSV,
  formatOfType,
  howToSend,
  JSON_LINES,
  JSON_TYPE,
  parseBody,
  TSV,
  typeOf,
} from "../http/response-formats.ts";
import { type Change, entryChange, updateName } from "./change-entries.ts";
import { type JobCall, storedValueOf } from "./jobs.ts";
import { objectValidators } from "./object-tags.ts";

/** A table's rows may take this many times `max-body`, since a table stores repeated values once. */
const MAX_TABLE_EXPANSION = 4;

/** Returns the value of `?entry` or `?key-field`. @throws HttpError if there are several */
function keyOf({ query }: JobCall): string | undefined {
  const [key, second] = ["entry", "key-field"].flatMap(name => query.getAll(name));
  if (second === undefined) return key;
  throw badRequest("a PUT takes one ?entry or ?key-field: for a nested field, use ?key-field=a.b");
}

/** Whether a PUT sets one entry. @throws HttpError if it also declares records */
function setsEntry(call: JobCall): boolean {
  const { request, query } = call;
  if (keyOf(call) === undefined || !query.has("entry")) return false;
  const format = formatOfType(typeOf(request));
  const hasOption = query.has("as") || query.has("path") || flag(query, "sorted") || flag(query, "merge");
  const isRecords = hasOption || format === "jsonLines" || format === "arrow" || format === "csv";
  if (!isRecords) return true;
  throw badRequest(
    "?entry sets one entry, so it does not go with ?as, ?path, ?sorted, ?merge, JSON Lines, CSV or Arrow: for records, use ?key-field=FIELD",
  );
}

/** Whether a PUT has JSON Lines, or is about a collection. */
export function hasRecords({ request, query }: Pick<JobCall, "request" | "query">): boolean {
  const hasParameter = ["entry", "key-field", "as"].some(name => query.has(name));
  return hasParameter || flag(query, "merge") || typeOf(request) === JSON_LINES;
}

/** The result of a PUT, in a form that a converter process can send. */
export interface Stored {
  /** It does not keep the object alive. */
  readonly ref: string;
  /** Whether the PUT created its name or entry, instead of replacing it. */
  readonly isNew: boolean;
}

/** @throws HttpError */
export function putOptionsOf({ request, query, name }: JobCall): PutOptions {
  const replace = (flag(query, "replace") && !isCreateOnly(request)) || request.headers["if-match"] !== undefined;
  // JSON has no shared objects, and the table that looks for them can be as large as the value.
  const identity = typeOf(request) !== JSON_TYPE && typeOf(request) !== JSON_LINES;
  return { name, replace, pin: pinOf(query), identity };
}

/** Calls `put`, which must bind the name under the condition in its options: that of the request, if it has one. */
export async function bindName(
  call: JobCall,
  options: PutOptions,
  put: (options: ConditionalPutOptions) => ObjectRef | Promise<ObjectRef>,
): Promise<Stored> {
  const { request, store, name } = call;
  // Without `replace`, the store already rejects a name that is taken.
  if (!options.replace) return released(call, await put(options), true);
  let owner: ObjectRef | undefined;
  const condition = () => {
    owner = refsOf(store).lookUp(name);
    if (!isConditional(request)) return owner === undefined ? stillBoundTo(undefined) : undefined;
    return unmetPrecondition(request, owner && objectValidators(owner)) === undefined ? stillBoundTo(owner) : NEVER;
  };
  try {
    return released(call, await put({ ...options, [CONDITION]: condition }), owner === undefined);
  } catch (error) {
    if (isConditional(request) || !isConflict(error)) throw error;
    // Another process has just created the name, so this put replaces its object.
    return released(call, await put(options), false);
  }
}

/** Drops this process's hold on a new object, so that only its name and pins decide how long it stays. */
function released({ store }: JobCall, ref: ObjectRef, isNew: boolean): Stored {
  refsOf(store).release([ref]);
  return { ref: localText(ref), isNew };
}

const CSV_PARAMETERS = "columns header no-header delimiter encoding quotes no-quotes null ragged skip-line".split(" ");

/** Refuses a parameter of records that this PUT would ignore. @throws HttpError */
export function checkNoStrayParameter(call: JobCall): void {
  const { request, query } = call;
  if (query.size === 0) return;
  if (!hasRecords(call)) collectionRequestOf(call);
  if ((query.has("key-field") || query.has("as")) && formatOfType(typeOf(request)) === "csv") return;
  const stray = CSV_PARAMETERS.find(name => query.has(name));
  if (stray !== undefined) throw badRequest(`?${stray} needs a body of type ${CSV}, and ?key-field=FIELD or ?as=KIND`);
}

/** Checks the query of a request that `hasRecords`, before the client uploads the body. @throws HttpError */
export function checkRecordsQuery(call: JobCall): void {
  if (setsEntry(call)) return;
  collectionRequestOf(call);
  flag(call.query, "allow-empty");
}

/**
 * Stores a buffered body: as a value, as one entry, or its records as a new or merged collection.
 * @throws (rejects) HttpError
 */
export async function putWhole(call: JobCall, body: Uint8Array): Promise<Stored> {
  const { store, name } = call;
  const options = putOptionsOf(call);
  const put = (value: unknown, replace = options.replace) =>
    bindName(call, { ...options, replace }, options => store.putAsync(value, { ...options, ...WITHOUT_COPY }));
  if (!hasRecords(call)) return await put(decoded(call, body));
  let exists = false;
  const update = async (change: Change) => {
    // An update may rewrite the whole collection.
    call.countInput?.(storedValueOf(call).bytes);
    return released(call, await updateName(call, change), !exists);
  };
  if (setsEntry(call)) return await update(entryChange(call, body, hasKey => (exists = hasKey)));
  const request = collectionRequestOf(call);
  const { value, isBlank, isOneValue, checkMerge } = await readRecords(call, body, request);
  if (flag(call.query, "merge")) {
    return await update(old => {
      exists = old !== undefined;
      try {
        checkMerge?.(old);
      } catch (error) {
        throw error instanceof RecordError ? badBody(error.message) : error;
      }
      return merged(old, value as SharedMap | SharedSet, { store: store.name, name });
    });
  }
  // The client meant to change one entry, and must not replace all of them.
  if (isOneValue && request?.format === "json" && request.key !== undefined) throw notOneEntry();
  const isRefused = isBlank && options.replace && !flag(call.query, "allow-empty");
  try {
    return await put(value, options.replace && !isRefused);
  } catch (error) {
    if (!(isRefused && error instanceof NameTakenError)) throw error;
    throw badBody("the body is empty, so the object was not replaced: if that is intended, add ?allow-empty");
  }
}

function decoded(call: JobCall, body: Uint8Array): unknown {
  return formatOfType(typeOf(call.request)) === "arrow"
    ? openTable(call, body).read()
    : parseBody(call.request, body, call.allowClasses);
}

/** Like `openArrow`. @throws HttpError, also if the body must be converted and exceeds `max-body` before or after */
export function openTable({ request, maxBody, countInput }: JobCall, body: Uint8Array): ArrowInput {
  const type = typeOf(request);
  const { convertedBytes, read } = asBodyOf(type, body, () => openArrow(body));
  if (convertedBytes !== undefined) {
    const larger = Math.max(body.length, convertedBytes);
    if (larger > maxBody)
      throw badBody(
        `the Arrow body must be converted and has ${formatBytes(larger)}, more than ${formatBytes(maxBody)}: see --max-body, or send it uncompressed and little-endian, with a Content-Length`,
        413,
      );
    countInput?.(convertedBytes);
  }
  return { convertedBytes, read: () => asBodyOf(type, body, read) };
}

async function readRecords(
  call: JobCall,
  body: Uint8Array,
  request: CollectionRequest | undefined,
): Promise<ReadValue> {
  const { maxBody } = call;
  try {
    if (declaresGzip(call.request) && !isGzip(body)) throw new GzipError("compress it, or remove Content-Encoding");
    const opened = await openInput(chunksIn(body), call.countInput);
    const input: Input = { ...opened, chunks: limited(opened.chunks, maxBody, () => tooLarge(maxBody)) };
    if (request !== undefined) return await readCollection(input, request);
    const bytes = input.isCompressed ? await readAll(input.chunks) : body;
    const value = asBodyOf(JSON_LINES, bytes, () => parseJsonLines(bytes));
    return { value, isBlank: value.length === 0 };
  } catch (error) {
    if (error instanceof GzipError) throw badBody(`the body is not valid gzip: ${error.message}`);
    throw error instanceof RecordError ? badBody(error.message) : error;
  }
}

/** Returns undefined if the query asks for no collection. @throws HttpError */
function collectionRequestOf(call: JobCall): CollectionRequest | undefined {
  const { query } = call;
  const key = keyOf(call);
  const sorted = flag(query, "sorted");
  const merge = flag(query, "merge");
  if (key === undefined && !query.has("as")) {
    const stray = sorted ? "sorted" : merge ? "merge" : query.has("path") ? "path" : undefined;
    if (stray !== undefined) throw badRequest(`?${stray} needs ?key-field=FIELD or ?as=KIND`);
    return undefined;
  }
  const as = COLLECTION_KINDS.find(kind => kind === (query.get("as") ?? "map"));
  if (as === undefined) throw badRequest(`as is ${query.get("as")}: expected ${COLLECTION_KINDS.join(", ")}`);
  const format = formatOfType(typeOf(call.request));
  if (format !== "json" && format !== "jsonLines" && format !== "arrow" && format !== "csv") {
    throw badRequest(`records need a Content-Type: send application/json, ${JSON_LINES}, ${CSV} or ${ARROW_FILE}`);
  }
  const maxExpanded = MAX_TABLE_EXPANSION * call.maxBody;
  let expanded = 0;
  const request: CollectionRequest = {
    as,
    key,
    path: pathOf(query.getAll("path")),
    hasPath: query.has("path"),
    sorted,
    allowsDuplicates: flag(query, "allow-duplicates"),
    format,
    ...(format === "csv" && csvOptionsOf(call)),
    source: "the body",
    option: (name, value) =>
      `?${name === "key" ? "key-field" : name}${value === undefined ? "" : `=${encodeURIComponent(value)}`}`,
    howToRead: format =>
      format === "jsonLines" || format === "csv"
        ? howToSend(format)
        : `${howToSend(format)}, without ?key-field or ?as`,
    howToConvert: command => `Convert it, then send OUT.arrow as ${ARROW_FILE}: ${command}`,
    onExpand(bytes) {
      expanded += bytes;
      if (expanded > maxExpanded) throw tooLarge(maxExpanded);
    },
    onDecompress: call.countInput,
  };
  const encoding = format === "csv" ? (query.get("encoding") ?? undefined) : undefined;
  const problem = requestProblem(request, { merge, replace: flag(query, "replace"), encoding });
  if (problem !== undefined) throw badRequest(problem);
  return request;
}

/** The query overrides the parameters of the media type. @throws HttpError */
function csvOptionsOf({ request, query }: JobCall): Partial<CollectionRequest> {
  const type = request.headers["content-type"] ?? "";
  const header = parametersOf(type).get("header");
  const encoding = query.get("encoding");
  const choice = (name: string): boolean | undefined => {
    const yes = query.has(name) ? flag(query, name) : undefined;
    if (!flag(query, `no-${name}`)) return yes;
    if (yes) throw badRequest(`?${name} does not go with ?no-${name}`);
    return false;
  };
  return {
    isTsv: typeOf(request) === TSV,
    columns: query.getAll("columns"),
    header: choice("header") ?? (header === "present" ? true : header === "absent" ? false : undefined),
    delimiter: query.get("delimiter") ?? undefined,
    ...(encoding === null ? { charset: encodingOfType(type) } : { encoding: encodingNamed(encoding) }),
    quotes: choice("quotes"),
    nulls: query.getAll("null"),
    ragged: flag(query, "ragged"),
    skippedLines: query.getAll("skip-line"),
  };
}

function notOneEntry(): HttpError {
  const needed = `a JSON array, Arrow, ${CSV}, or JSON Lines sent as ${JSON_LINES}`;
  return badRequest(
    `this PUT cannot change one entry: that needs an existing map or set, and ?entry=KEY. Records must be ${needed}`,
  );
}

function tooLarge(limit: number): HttpError {
  const message = `the body expands to more than ${formatBytes(limit)}: see --max-body, or use plasmid put`;
  return badBody(message, 413);
}
