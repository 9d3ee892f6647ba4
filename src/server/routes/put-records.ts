import { NameTakenError } from "../../base/errors.ts";
import { formatBytes } from "../../base/size-text.ts";
import { TimeSlice } from "../../base/time-slice.ts";
import type { SharedMap, SharedSet } from "../../collections/index.ts";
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
import type { ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import type { ConditionalPutOptions } from "../../store/write/put-condition.ts";
import type { ServerCall } from "../context.ts";
import { badBody, badRequest, type HttpError, stoppingError } from "../http/http-error.ts";
import { flag } from "../http/query.ts";
import { ARROW_FILE, asBodyOf, formatOfType, howToSend, JSON_LINES, typeOf } from "../http/response-formats.ts";
import { TIME_SLICE_MS } from "../timeouts.ts";
import { disconnectSignal } from "./call.ts";
import { entryChange, updateName } from "./change-entries.ts";
import { keyOf, setsEntry } from "./key-meaning.ts";
import { withWholeBody } from "./put-body.ts";

const RECORDS_PER_CLOCK_READ = 16;
/** A table's rows may take this many times `max-body`, since a table stores repeated values once. */
const MAX_TABLE_EXPANSION = 4;

/** Whether a PUT has JSON Lines, or is about a collection. */
export function hasRecords({ request, query }: ServerCall): boolean {
  const hasParameter = ["entry", "key-field", "key", "as"].some(name => query.has(name));
  return hasParameter || flag(query, "merge") || typeOf(request) === JSON_LINES;
}

type Options = ConditionalPutOptions & { readonly name: string };

interface Stored {
  readonly ref: ObjectRef;
  readonly warning?: string | undefined;
}

/** Stores or merges a body's records as a collection, stores JSON Lines as an array, or sets one entry. @throws HttpError */
export function putRecords(call: ServerCall, store: Store, options: Options): Promise<Stored> {
  const { name, pin } = options;
  if (setsEntry(call, store, name)) {
    return withWholeBody(call, async body => ({
      ref: await updateName(call, store, name, await entryChange(call, store, name, body), pin),
    }));
  }
  // Check the query before the client uploads the body.
  const request = collectionRequestOf(call);
  const allowsEmpty = flag(call.query, "allow-empty");
  return withWholeBody(call, async (body, resize) => {
    // What these expand to is unknown, so the body's own size is too little to reserve.
    if (isGzip(body) || request?.format === "arrow") await resize(call.context.settings.maxBody);
    const { value, isBlank, isOneValue, warning } = await readRecords(call, body, request);
    if (flag(call.query, "merge")) {
      const merge = (old: unknown) => merged(old, value as SharedMap | SharedSet, { store: store.name, name });
      return { ref: await updateName(call, store, name, merge, pin), warning };
    }
    // The client meant to change one entry, and must not replace all of them.
    if (isOneValue && request?.format === "json" && request.key !== undefined) throw notOneEntry(warning);
    const isRefused = isBlank && options.replace && !allowsEmpty;
    try {
      return { ref: await store.putAsync(value, isRefused ? { ...options, replace: false } : options), warning };
    } catch (error) {
      if (!(isRefused && error instanceof NameTakenError)) throw error;
      throw badBody("the body is empty, so the object was not replaced: if that is intended, add ?allow-empty");
    }
  });
}

async function readRecords(
  call: ServerCall,
  body: Uint8Array,
  request: CollectionRequest | undefined,
): Promise<ReadValue> {
  const { maxBody } = call.context.settings;
  try {
    const opened = await openInput(chunksIn(body));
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
function collectionRequestOf(call: ServerCall): CollectionRequest | undefined {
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
  if (format !== "json" && format !== "jsonLines" && format !== "arrow") throw notOneEntry();
  const maxExpanded = MAX_TABLE_EXPANSION * call.context.settings.maxBody;
  let expanded = 0;
  const slice = new TimeSlice(TIME_SLICE_MS, RECORDS_PER_CLOCK_READ);
  const disconnected = disconnectSignal(call);
  const request: CollectionRequest = {
    as,
    key,
    path: pathOf(query.getAll("path")),
    sorted,
    format,
    source: "the body",
    option: (name, value) =>
      `?${name === "key" ? "key-field" : name}${value === undefined ? "" : `=${encodeURIComponent(value)}`}`,
    howToRead: format =>
      format === "jsonLines" ? howToSend(format) : `${howToSend(format)}, without ?key-field or ?as`,
    howToConvert: (command, output) =>
      `Convert it, then send ${output} as ${output === "OUT.arrow" ? ARROW_FILE : JSON_LINES}: ${command}`,
    onExpand(bytes) {
      expanded += bytes;
      if (expanded > maxExpanded) throw tooLarge(maxExpanded);
    },
    pause(isChunkEnd) {
      if (!slice.isOver(isChunkEnd ? RECORDS_PER_CLOCK_READ : 1)) return undefined;
      // No one reads this error: the client has gone, or the server has closed its connection to stop.
      if (disconnected.aborted) throw stoppingError();
      return slice.yield();
    },
  };
  const problem = requestProblem(request, { merge, replace: flag(query, "replace") });
  if (problem !== undefined) throw badRequest(problem);
  return request;
}

function notOneEntry(warning?: string): HttpError {
  const needed = `a JSON array, Arrow, or JSON Lines sent as ${JSON_LINES}`;
  return badRequest(
    `this PUT cannot change one entry: that needs an existing map or set, and ?entry=KEY. Records must be ${needed}${warning === undefined ? "" : `; ${warning}`}`,
  );
}

function tooLarge(limit: number): HttpError {
  const message = `the body expands to more than ${formatBytes(limit)}: see --max-body, or use plasmid put`;
  return badBody(message, 413);
}
