/**
 * In a PUT, `?entry` names one entry to set, and `?key-field` the field by which records become a map. `?key` stands for
 * either, but only if the rest of the request leaves no doubt: a wrong guess could replace the whole map.
 */

import { chunksIn, GzipError, isGzip, openInput } from "../../formats/chunks.ts";
import { entryAt } from "../../formats/entry.ts";
import { isArrow } from "../../formats/file-formats.ts";
import { LONG_MESSAGE } from "../../object/long-text.ts";
import { refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { badRequest, type HttpError } from "../http/http-error.ts";
import { isCreateOnly } from "../http/preconditions.ts";
import { flag } from "../http/query.ts";
import { formatOfType, JSON_LINES, typeOf } from "../http/response-formats.ts";
import type { JobCall } from "./jobs.ts";

/** How much of a body is searched for the field. */
const HEAD_BYTES = 65_536;

/** Returns the value of `?entry`, `?key-field` or `?key`. @throws HttpError if there are several */
export function keyOf({ query }: JobCall): string | undefined {
  const [key, second] = ["entry", "key-field", "key"].flatMap(name => query.getAll(name));
  if (second === undefined) return key;
  throw badRequest("a PUT takes one ?key, ?entry or ?key-field: for a nested field, use ?key-field=a.b");
}

/** Whether the query or the media type rules out that the body is the value of one entry. */
function declaresRecords({ request, query }: JobCall): boolean {
  const format = formatOfType(typeOf(request));
  const hasOption = query.has("as") || query.has("path") || flag(query, "sorted") || flag(query, "merge");
  return hasOption || format === "jsonLines" || format === "arrow" || format === "csv";
}

/** Whether a PUT sets one entry, unless its body makes `?key` ambiguous. @throws HttpError */
export function setsEntry(call: JobCall): boolean {
  const { request, query, store, name } = call;
  const key = keyOf(call);
  const isRecords = declaresRecords(call);
  const isEncoded = request.headers["content-encoding"] !== undefined;
  if (query.has("entry")) {
    if (!isRecords && !isEncoded) return true;
    throw badRequest(
      "?entry sets one entry, so it does not go with ?as, ?path, ?sorted, ?merge, JSON Lines, CSV, Arrow or Content-Encoding: for records, use ?key-field=FIELD",
    );
  }
  if (!query.has("key") || isRecords) return false;
  if (!isEncoded && !flag(query, "replace"))
    return request.headers["if-match"] !== undefined || refsOf(store).lookUp(name) !== undefined;
  // These suggest records, but a client that changes an existing entry might send them too.
  if (formatOfType(typeOf(request)) === "json" && !isCreateOnly(request) && hasEntry(store, name, key!))
    throw ambiguousKey(call);
  return false;
}

function hasEntry(store: Store, name: string, key: string): boolean {
  try {
    using lease = store.lease(name);
    entryAt(lease.value, [key], LONG_MESSAGE);
    return true;
  } catch {
    // Treat an unreadable value like a missing entry, so that a PUT can still replace the value.
    return false;
  }
}

/** Whether a body that is not declared as records begins like JSON, Arrow or CSV with this field. It may be gzip. */
export async function resemblesRecords(body: Uint8Array, field: string): Promise<boolean> {
  const head = isGzip(body) ? await unpackedHead(body) : body;
  const text = new TextDecoder().decode(head.subarray(0, HEAD_BYTES));
  const names = field.split(".");
  if (isArrow(head)) return names.every(name => text.includes(name));
  if (/^\s*[[{]/.test(text)) {
    const json = text.replace(/\\u([\da-f]{4})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));
    const has = (name: string) => new RegExp(`${RegExp.escape(JSON.stringify(name))}\\s*:`).test(json);
    return has(field) || names.every(has);
  }
  const [header, row] = text.replaceAll('"', "").split(/\r?\n/, 2);
  const columns = header!.split(/[,;\t]/);
  return Boolean(row) && columns.length > 1 && columns.includes(field);
}

async function unpackedHead(body: Uint8Array): Promise<Uint8Array> {
  try {
    // Leaving the loop stops the decompression.
    for await (const head of (await openInput(chunksIn(body))).chunks) return head;
  } catch (error) {
    if (!(error instanceof GzipError)) throw error;
  }
  return body;
}

export function ambiguousKey(call: JobCall): HttpError {
  const key = encodeURIComponent(keyOf(call)!);
  return badRequest(
    `?key=${key} could mean an entry or a field of the body's records, so nothing was changed. To set one entry, use ?entry=${key}. To build a map, use ?key-field=${key} with ?merge or ?replace, and send JSON, CSV, Arrow or ${JSON_LINES} with its Content-Type`,
  );
}
