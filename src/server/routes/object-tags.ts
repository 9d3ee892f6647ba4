import { ObjectNotFoundError } from "../../base/errors.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { parseTarget } from "../../store/target.ts";
import type { Body, Offer } from "../http/forms.ts";
import type { Validators } from "../http/preconditions.ts";

/** Resolves a name or ref string to a ref that does not hold the object. @throws ObjectNotFoundError */
export function lookUp(store: Store, text: string): ObjectRef {
  const target = parseTarget(store.internals.refs, text);
  const ref = typeof target === "string" ? store.internals.refs.lookUp(target) : target;
  if (ref !== undefined) return ref;
  throw new ObjectNotFoundError("nothing has this name", { store: store.name, object: JSON.stringify(text) });
}

/** Returns the ETag `"ID-FORM"`. Object ids are random and identical on all nodes. */
export function formTag(ref: ObjectRef, form: Offer["name"]): string {
  return `"${idText(ref)}-${form}"`;
}

/** Formats whose bytes depend only on the value. If a release changes a format's output, remove it from this set. */
const FIXED_FORMS: ReadonlySet<Offer["name"]> = new Set(["raw", "text", "json", "npy"]);

/**
 * Returns the ETag of a representation. If the bytes may vary by release, library or node (refs as text), the tag ends
 * with a hash. The hash skips views of the object's `buffers`, which are immutable and can be gigabytes.
 */
export function etagOf(ref: ObjectRef, body: Body, buffers: readonly ArrayBufferLike[]): string {
  if (body.form !== undefined && FIXED_FORMS.has(body.form)) return formTag(ref, body.form);
  const stored = new Set(buffers);
  let hash = 0n;
  for (const piece of body.bytes instanceof Uint8Array ? [body.bytes] : body.bytes)
    hash = Bun.hash(stored.has(piece.buffer) ? String(piece.length) : piece, hash);
  return `"${idText(ref)}-${body.form ?? "nearest"}-${hash.toString(16)}"`;
}

/** Validators for requests that modify an object: the ETag of any of its forms matches. */
export function objectValidators(ref: ObjectRef): Validators {
  const id = idText(ref);
  const isOwn = (tag: string) => tag === `"${id}"` || tag.startsWith(`"${id}-`);
  // Also accept the bare id, which earlier releases used as the ETag. A compressing proxy may have added `W/`.
  return { satisfies: tag => isOwn(tag) || tag === `W/"${id}"`, isCurrent: isOwn };
}

/** Validators for a GET that selected the representation with this ETag. */
export function representationValidators(ref: ObjectRef, etag: string, hasRange: boolean): Validators {
  const object = objectValidators(ref);
  // Also accept the tag without its hash, as a PUT returns it. The bare id is not enough: it identifies no format.
  const isCurrent = (tag: string) => tag === etag || tag === etag.replace(/-[0-9a-f]+"$/, '"');
  // A range request must match the format too, so that a client never joins ranges of different formats.
  const satisfies = (tag: string) => object.satisfies(tag) && (!hasRange || isCurrent(tag) || !tag.includes("-"));
  return { satisfies, isCurrent };
}
