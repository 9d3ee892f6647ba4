import { importFile } from "../../runtime/process.ts";
import { importInReplay } from "./replay.ts";

/** Imports a module that defines tasks or actors. */
export async function importModule(file: string): Promise<void> {
  await (importInReplay(file) ?? importFile(file));
}
