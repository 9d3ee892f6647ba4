import { NameTakenError } from "../../base/errors.ts";
import { encodingNamed } from "../../base/text/text-file.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import type { SharedMap, SharedSet } from "../../collections/index.ts";
import { type ArrowInput, openArrow } from "../../formats/arrow.ts";
import { merged } from "../../formats/change-collection.ts";
import { chunksIn, GzipError, type Input, limited, openInput, readAll } from "../../formats/chunks.ts";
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
import { localText, type ObjectRef } from "../../object/ref.ts";
import { refsOf } from "../../store/access.ts";
import {
  CONDITION,
  type ConditionalPutOptions,
  NEVER,
  type PutCondition,
  stillBoundTo,
} from "../../store/write/put-condition.ts";
import { badBody, badRequest, type HttpError } from "../http/http-error.ts";
import { encodingOfType, parametersOf } from "../http/media-types.ts";
import { isConditional, isCreateOnly, unmetPrecondition } from "../http/preconditions.ts";
import { flag } from "../http/query.ts";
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
import { keyOf, setsEntry } from "./key-meaning.ts";
import { objectValidators } from "./object-tags.ts";

/** A table's rows may take this many times `max-body`, since a table stores repeated values once. */
const MAX_TABLE_EXPANSION = 4;

/** Whether a PUT has JSON Lines, or is about a collection. */
export function hasRecords({ request, query }: Pick<JobCall, "request" | "query">): boolean {
  const hasParameter = ["entry", "key-field", "key", "as"].some(name => query.has(name));
  return hasParameter || flag(query, "merge") || typeOf(request) === JSON_LINES;
}

type Options = ConditionalPutOptions & { readonly name: string };

export interface Stored {
  /** The ref as a string, so that a converter process can send it. It does not keep the object alive. */
  readonly ref: string;
  readonly warning?: string | undefined;
}

/** @throws HttpError */
export function putOptionsOf({ request, query, store, name }: JobCall): Options {
  const onlyNew = isCreateOnly(request);
  const pin = query.get("pin") === "name" ? "name" : flag(query, "pin", "true, false or name");
  const replace = (flag(query, "replace") && !onlyNew) || request.headers["if-match"] !== undefined;
  const condition = (): PutCondition => {
    const owner = refsOf(store).lookUp(name);
    return unmetPrecondition(request, owner && objectValidators(owner)) === undefined ? stillBoundTo(owner) : NEVER;
  };
  // JSON has no shared objects, and the table that looks for them can be as large as the value.
  const identity = typeOf(request) !== JSON_TYPE && typeOf(request) !== JSON_LINES;
  // Only a replacing put needs the condition. Without `replace`, the store already rejects a name that is taken.
  return { name, replace, pin, identity, [CONDITION]: isConditional(request) && replace ? condition : undefined };
}

/** Drops this process's hold on a new object, so that it is evictable unless it is pinned. */
export function released({ store }: JobCall, ref: ObjectRef, warning?: string): Stored {
  refsOf(store).release([ref]);
  return { ref: localText(ref), warning };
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
  if (!hasRecords(call)) return released(call, await store.putAsync(decoded(call, body), options));
  const update = (change: Change) => {
    // An update may rewrite the whole collection.
    call.countInput?.(storedValueOf(call).bytes);
    return updateName(call, change, options.pin);
  };
  if (setsEntry(call)) return released(call, await update(await entryChange(call, body)));
  const request = collectionRequestOf(call);
  const { value, isBlank, isOneValue, warning, mergeWarning } = await readRecords(call, body, request);
  if (flag(call.query, "merge")) {
    let lastWarning: string | undefined;
    const ref = await update(old => {
      lastWarning = mergeWarning?.(old);
      return merged(old, value as SharedMap | SharedSet, { store: store.name, name });
    });
    return released(call, ref, lastWarning);
  }
  // The client meant to change one entry, and must not replace all of them.
  if (isOneValue && request?.format === "json" && request.key !== undefined) throw notOneEntry(warning);
  const isRefused = isBlank && options.replace && !flag(call.query, "allow-empty");
  try {
    return released(call, await store.putAsync(value, isRefused ? { ...options, replace: false } : options), warning);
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
    if (query.has("key")) throw notOneEntry();
    throw badRequest(`records need a Content-Type: send application/json, ${JSON_LINES}, ${CSV} or ${ARROW_FILE}`);
  }
  const maxExpanded = MAX_TABLE_EXPANSION * call.maxBody;
  let expanded = 0;
  const request: CollectionRequest = {
    as,
    key,
    path: pathOf(query.getAll("path")),
    sorted,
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
    encoding: encoding === null ? encodingOfType(type) : encodingNamed(encoding),
    quotes: choice("quotes"),
    nulls: query.getAll("null"),
    ragged: flag(query, "ragged"),
  };
}

function notOneEntry(warning?: string): HttpError {
  const needed = `a JSON array, Arrow, ${CSV}, or JSON Lines sent as ${JSON_LINES}`;
  return badRequest(
    `this PUT cannot change one entry: that needs an existing map or set, and ?entry=KEY. Records must be ${needed}${warning === undefined ? "" : `; ${warning}`}`,
  );
}

function tooLarge(limit: number): HttpError {
  const message = `the body expands to more than ${formatBytes(limit)}: see --max-body, or use plasmid put`;
  return badBody(message, 413);
}
