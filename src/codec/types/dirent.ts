import { UnsupportedValue } from "../classes/unsupported-reasons.ts";
import type { Composite } from "../extension.ts";
import { reduced } from "./custom.ts";

/** The methods that say the kind of file, in the order of the constants `UV_DIRENT_FILE` to `UV_DIRENT_BLOCK`, which begin at 1. */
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

/** An entry of a directory. Its kind is no property, so a reader constructs it. Properties that it has beside those are its state. */
export const dirent: Composite = {
  ...reduced,

  parts(value) {
    const entry = value as DirentLike;
    if (!Object.isExtensible(entry))
      throw new UnsupportedValue("it is frozen, which is lost; encode a copy: { ...value }");
    const build = entry.constructor as unknown as DirentClass;
    const args = [entry.name, KINDS.findIndex(is => entry[is]()) + 1, entry.parentPath] as const;
    const plain = new build(...args);
    const state = Object.entries(entry).filter(([key, member]) => member !== plain[key]);
    return state.length === 0 ? [build, args] : [build, args, Object.fromEntries(state)];
  },
};
