import type { OwnFormat } from "../../forms/file-formats.ts";

/** The option of `plasmid put` for a format. */
export function optionOf(format: Exclude<OwnFormat, "save">): string {
  return format === "jsonLines" ? "--json-lines" : `--${format}`;
}

/** Names the command that reads a format, for the errors of other commands. */
export function useCommandFor(format: OwnFormat): string {
  return format === "save" ? "use plasmid load" : `use plasmid put ${optionOf(format)}`;
}
