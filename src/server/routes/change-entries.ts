/** PUT and DELETE requests that change some entries of a map or set, and keep the others. */

import { TimedOutError } from "../../base/errors.ts";
import { SharedMap } from "../../collections/index.ts";
import { ENTRIES } from "../../collections/read/entries.ts";
import { dueMergeStart } from "../../collections/versions/merge-policy.ts";
import { checkKeyed, withoutSpelled } from "../../formats/change-collection.ts";
import { isCollection } from "../../formats/collections.ts";
import { keyToSet } from "../../formats/entry.ts";
import { isRefText, type ObjectRef } from "../../object/ref.ts";
import { valuesOf } from "../../store/access.ts";
import { badRequest, HttpError } from "../http/http-error.ts";
import { isConditional } from "../http/preconditions.ts";
import { pinOf } from "../http/query.ts";
import { parseBody } from "../http/response-formats.ts";
import { type JobCall, SlowJob } from "./jobs.ts";
import { checkPreconditions } from "./object-tags.ts";

export type Change = (old: unknown) => unknown;

/** The server itself rewrites or merges into a collection up to this size. */
export const SMALL_COLLECTION_BYTES = 2 ** 22;

/** Whether storing a changed collection copies much of it, as its first change does, and occasionally a later one. */
function isSlowToStore(value: unknown): boolean {
  if (!isCollection(value)) return false;
  const { stack } = value[ENTRIES];
  const written = stack.tables.slice(stack.base.isPart ? dueMergeStart(stack) : 0);
  return written.reduce((sum, table) => sum + table.byteLength, 0) > SMALL_COLLECTION_BYTES;
}

/** Updates a name atomically, if the request's preconditions hold. Returns the new version. @throws HttpError, SlowJob */
export async function updateName(call: JobCall, change: Change): Promise<ObjectRef> {
  const { store, name } = call;
  if (isRefText(name)) throw badRequest("a ref names one immutable version: to change entries, give the name");
  const pin = pinOf(call.query);
  const checked = (old: unknown) => {
    // If the name already has a later version than `old`, the put fails and the update tries again.
    if (isConditional(call.request)) checkPreconditions(call.request, store, name);
    const value = change(old);
    if (call.isInServer && isSlowToStore(value)) throw new SlowJob();
    return value;
  };
  try {
    return (await valuesOf(store).updater.updateAsync(name, checked, { pin, signal: call.signal() })).ref;
  } catch (error) {
    // Report a timeout as 503. By default it maps to 404, which is meant for a GET that waited for a missing object.
    throw error instanceof TimedOutError ? new HttpError(503, error.code, error.message) : error;
  }
}

/** @throws (rejects) HttpError */
export async function removeEntries(call: JobCall): Promise<void> {
  const { query, store, name } = call;
  await updateName(call, old => withoutSpelled(old, query.getAll("entry"), { store: store.name, name }));
}

/** Returns the change that sets one entry to a body. Each attempt reports whether the key existed. */
export function entryChange(call: JobCall, body: Uint8Array, onKey: (exists: boolean) => void): Change {
  const { request, query, store, name, allowClasses } = call;
  const text = query.get("entry")!;
  // An empty body suits a set, whatever its media type.
  const value = body.length === 0 ? undefined : parseBody(request, body, allowClasses);
  return old => {
    const collection = checkKeyed(old, { store: store.name, name });
    const key = keyToSet(collection, text);
    onKey(collection.has(key));
    if (collection instanceof SharedMap)
      return collection.with([[key, body.length === 0 ? parseBody(request, body, allowClasses) : value]]);
    if (body.length === 0 || value === true) return collection.with([key]);
    throw badRequest("a member of a set has no value: send no body, or true as JSON");
  };
}
