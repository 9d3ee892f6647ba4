/** Saves a store or cache to a file, and loads it again after a reboot. */

export { SaveFileError, type StructureCounts } from "./format/save-format.ts";
export { type LoadOptions, type LoadResult, load } from "./load.ts";
export type { SaveResult } from "./objects/save-store.ts";
export type { SnapshotOptions, SnapshotProgress } from "./options.ts";
export { save } from "./save.ts";
