import { ObjectNotFoundError } from "../../base/errors.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { parseTarget } from "../../store/target.ts";
import type { Body, Offer } from "../http/forms.ts";
import type { Validators } from "../http/preconditions.ts";

/** Returns a ref that keeps nothing. @throws ObjectNotFoundError */
export function lookUp(store: Store, text: string): ObjectRef {
  const target = parseTarget(store.internals.server, text);
  const ref = typeof target === "string" ? store.internals.server.lookUp(target) : target;
  if (ref !== undefined) return ref;
  throw new ObjectNotFoundError("nothing has this name", { store: store.name, object: JSON.stringify(text) });
}

/** The ETag `"ID-FORM"`. Ids are random, and the same on all nodes. */
export function formTag(ref: ObjectRef, form: Offer["name"]): string {
  return `"${idText(ref)}-${form}"`;
}

/** The value alone determines the bytes of these forms. A release that writes one differently must remove it from this set. */
const FIXED_FORMS: ReadonlySet<Offer["name"]> = new Set(["raw", "text", "json", "npy"]);

/**
 * The ETag of a representation. If its bytes also depend on the release, on a library or on the node (refs as text), the tag ends with a
 * hash. The hash leaves out views of the object's `buffers`, which never change and may have gigabytes.
 */
export function etagOf(ref: ObjectRef, body: Body, buffers: readonly ArrayBufferLike[]): string {
  if (body.form !== undefined && FIXED_FORMS.has(body.form)) return formTag(ref, body.form);
  const stored = new Set(buffers);
  let hash = 0n;
  for (const piece of body.bytes instanceof Uint8Array ? [body.bytes] : body.bytes)
    hash = Bun.hash(stored.has(piece.buffer) ? String(piece.length) : piece, hash);
  return `"${idText(ref)}-${body.form ?? "nearest"}-${hash.toString(16)}"`;
}

/** The validators of a change, for which each ETag of the object counts. */
export function objectValidators(ref: ObjectRef): Validators {
  const id = idText(ref);
  const isOwn = (tag: string) => tag === `"${id}"` || tag.startsWith(`"${id}-`);
  // The bare id was the ETag of earlier releases, which also accepted it after a compressing proxy had made it weak.
  return { satisfies: tag => isOwn(tag) || tag === `W/"${id}"`, isCurrent: isOwn };
}

/** The validators of a GET that selects the representation with this ETag. */
export function representationValidators(ref: ObjectRef, etag: string, hasRange: boolean): Validators {
  const object = objectValidators(ref);
  // A PUT returns its tag without the hash. The bare id does not count: a cache may hold any form under it.
  const isCurrent = (tag: string) => tag === etag || tag === etag.replace(/-[0-9a-f]+"$/, '"');
  // A part must not be joined to the parts of another form. A whole response only has to be of the same object.
  const satisfies = (tag: string) => object.satisfies(tag) && (!hasRange || isCurrent(tag) || !tag.includes("-"));
  return { satisfies, isCurrent };
}
