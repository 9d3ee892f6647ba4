/** Saves a store or cache to a file, and loads it again after a reboot. */
export type { SaveResult } from "../transfer/save.ts";
export { SaveFileError, type StructureCounts } from "../transfer/save-format.ts";
export { type LoadOptions, type LoadResult, load } from "./load.ts";
export type { SnapshotOptions, SnapshotProgress } from "./options.ts";
export { save } from "./save.ts";
