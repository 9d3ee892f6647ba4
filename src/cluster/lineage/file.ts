import { join } from "node:path";
import { sha256 } from "../../runtime/values/hash.ts";
import { directoryOf } from "../../store/admin/directory.ts";

/** The path of a store's lineage file. The name is hashed, because it may contain slashes and be long. */
export function lineageFileOf(store: string, directory: string | undefined): string {
  return join(directoryOf({ directory }), `${sha256(store).slice(0, 16)}.lineage`);
}
