import { UnsupportedValue } from "../classes/unsupported-reasons.ts";
import type { Composite } from "../extension.ts";
import { reduced } from "./custom.ts";

/** File type tests, in the order of the constants `UV_DIRENT_FILE` (1) to `UV_DIRENT_BLOCK`. */
const KINDS = [
  "isFile",
  "isDirectory",
  "isSymbolicLink",
  "isFIFO",
  "isSocket",
  "isCharacterDevice",
  "isBlockDevice",
] as const;

type DirentLike = Readonly<Record<(typeof KINDS)[number], () => boolean>> & Readonly<Record<string, unknown>>;
type DirentClass = new (name: unknown, kind: number, path: unknown) => DirentLike;

/** An `fs.Dirent`, encoded as a constructor call plus added properties, because its file type is not a property. */
export const dirent: Composite = {
  ...reduced,

  parts(value) {
    const entry = value as DirentLike;
    if (!Object.isExtensible(entry))
      throw new UnsupportedValue("its frozen state can't be preserved; encode a copy: { ...value }");
    const build = entry.constructor as unknown as DirentClass;
    const args = [entry.name, KINDS.findIndex(is => entry[is]()) + 1, entry.parentPath] as const;
    const plain = new build(...args);
    const state = Object.entries(entry).filter(([key, member]) => member !== plain[key]);
    return state.length === 0 ? [build, args] : [build, args, Object.fromEntries(state)];
  },
};
