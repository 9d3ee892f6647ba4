import { ObjectNotFoundError } from "../../errors.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import type { Store } from "../../store/store.ts";
import { parseTarget } from "../../store/target.ts";
import type { ServerContext } from "../context.ts";
import { HttpError } from "../http/http-error.ts";
import type { Call } from "../http/router.ts";

/** Returns a ref that keeps nothing. @throws ObjectNotFoundError */
export function lookUp(store: Store, text: string): ObjectRef {
  const target = parseTarget(store.server, text);
  const ref = typeof target === "string" ? store.server.lookUp(target) : target;
  if (ref !== undefined) return ref;
  throw new ObjectNotFoundError("nothing has this name", { store: store.name, object: JSON.stringify(text) });
}

export function etagOf(ref: ObjectRef): string {
  return `"${idText(ref)}"`;
}

/** Whether a header such as If-None-Match has the ETag. A proxy that compresses has put `W/` before it. */
export function hasTag(header: string, etag: string): boolean {
  return header.split(",").some(tag => ["*", etag, `W/${etag}`].includes(tag.trim()));
}

/** @throws HttpError if the client wants another object than this one */
export function checkMatch({ request }: Call<ServerContext>, ref: ObjectRef): void {
  const wanted = request.headers["if-match"];
  if (wanted !== undefined && !hasTag(wanted, etagOf(ref)))
    throw new HttpError(412, "ERR_PLASMID_MATCH", `the object is ${etagOf(ref)}, and If-Match names another one`);
}
