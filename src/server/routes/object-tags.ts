import { ObjectNotFoundError } from "../../base/errors.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import { refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { parseTarget } from "../../store/target.ts";
import type { RequestHead } from "../http/message.ts";
import { evaluatePreconditions, type Validators } from "../http/preconditions.ts";
import type { Body, Offer } from "../http/response-formats.ts";

/** Resolves a name or ref string to a ref, without protecting the object from eviction. @throws ObjectNotFoundError */
export function lookUp(store: Store, text: string): ObjectRef {
  const target = parseTarget(refsOf(store), text);
  const ref = typeof target === "string" ? refsOf(store).lookUp(target) : target;
  if (ref !== undefined) return ref;
  throw new ObjectNotFoundError("nothing has this name", { store: store.name, object: JSON.stringify(text) });
}

/** Returns an ETag made of the object's id and the format name. An object has the same id on every cluster node. */
export function formTag(ref: ObjectRef, form: Offer["name"]): string {
  return `"${idText(ref)}-${form}"`;
}

/** Formats whose bytes depend only on the value. If a release changes a format's output, remove it from this set. */
const FIXED_FORMS: ReadonlySet<Offer["name"]> = new Set(["raw", "text", "json", "npy"]);

/**
 * Returns the ETag of a response body. If the format's bytes can differ between releases or nodes, the tag ends with a
 * hash of the body. The hash skips views of the object's `buffers`, which are immutable and can be gigabytes. The tag of
 * one entry also has a hash of its `keys`.
 */
export function etagOf(
  ref: ObjectRef,
  body: Body,
  buffers: readonly ArrayBufferLike[],
  keys: readonly string[] = [],
): string {
  const entry = keys.length === 0 ? "" : `-key${keys.map(key => Bun.hash(key).toString(16)).join(".")}`;
  const prefix = `${idText(ref)}${entry}-${body.form ?? "nearest"}`;
  if (body.form !== undefined && FIXED_FORMS.has(body.form)) return `"${prefix}"`;
  const stored = new Set(buffers);
  let hash = 0n;
  for (const piece of body.bytes instanceof Uint8Array ? [body.bytes] : body.bytes)
    hash = Bun.hash(stored.has(piece.buffer) ? String(piece.length) : piece, hash);
  return `"${prefix}-${hash.toString(16)}"`;
}

/** Returns the ETag checks for a request that modifies an object. The object's ETag in any format matches, and so does its id. */
export function objectValidators(ref: ObjectRef): Validators {
  const id = idText(ref);
  const isOwn = (tag: string) => tag === `"${id}"` || tag.startsWith(`"${id}-`);
  return { satisfies: isOwn, isCurrent: isOwn };
}

/** Evaluates the preconditions of a request that rebinds a name, against its current object. @throws HttpError */
export function checkPreconditions(request: RequestHead, store: Store, name: string): void {
  const owner = refsOf(store).lookUp(name);
  evaluatePreconditions(request, owner && objectValidators(owner));
}

/** Returns the ETag checks for a GET whose response would have this `etag`. */
export function representationValidators(ref: ObjectRef, etag: string, hasRange: boolean): Validators {
  const object = objectValidators(ref);
  // Also accept the tag without its hash suffix, which is what a PUT returns. An id without a format does not match.
  const isCurrent = (tag: string) => tag === etag || tag === etag.replace(/-[0-9a-f]+"$/, '"');
  // A range request must match the format too, so that a client never joins ranges of different formats.
  const satisfies = (tag: string) => object.satisfies(tag) && (!hasRange || isCurrent(tag) || !tag.includes("-"));
  return { satisfies, isCurrent };
}
