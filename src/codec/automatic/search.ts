/** The part of automatic names that searches modules. `load.ts` loads it on first use. */
export { constantsWith, functionsWith, updateIndex } from "./exports.ts";
export { findLoaded, findOrImport, importAdvice, versionReason } from "./importing.ts";
export { isBuilder } from "./members.ts";
export { nameFor, namelessReason } from "./naming.ts";
