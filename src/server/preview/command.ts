import { shellWord } from "../../base/text/printable.ts";
import type { Preview } from "./types.ts";

/** Adds the command that prints a value to a preview that is too large. `directory` is that of the stores, if it was set. */
export function withCommand(preview: Preview, words: readonly string[], directory: string | undefined): Preview {
  if (preview.kind !== "too-large") return preview;
  const all = ["plasmid", ...words, ...(directory === undefined ? [] : ["--directory", directory]), "--json"];
  return { ...preview, command: all.map(shellWord).join(" ") };
}
