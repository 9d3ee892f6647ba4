import { specifierOf } from "../../runtime/process.ts";
import { importInReplay } from "./replay.ts";

/** Imports a module that defines tasks or actors. */
export async function importModule(file: string): Promise<void> {
  // bun-ignore TS100064: only the call knows the module.
  await (importInReplay(file) ?? import(specifierOf(file)));
}
