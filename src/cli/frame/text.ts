import { formatTable } from "../../base/table.ts";
import type { StructureName } from "../../store/structure-name.ts";
import { printable } from "./printable.ts";

/** Formats a time for people: `90 s`, `5 min`, `7 h`. */
export function ageText(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`;
}

/** `1 object`, `2 objects`. */
export function countOf(objects: number): string {
  return `${objects} ${objects === 1 ? "object" : "objects"}`;
}

/** Stands for the command of a process whose pid means another process here. */
export const ELSEWHERE = "(in another pid namespace)";

/** How a line names an object: by its name, as the structure that it is, or by its ref. */
export function titleOf(object: {
  name: string | undefined;
  structure: StructureName | undefined;
  ref: string;
}): string {
  const { name, structure, ref } = object;
  return printable(structure === undefined ? (name ?? ref) : `${structure.kind} ${structure.name}`);
}

/** Rows of texts below their headings, as columns. */
export function tableText(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return formatTable(
    headings,
    rows.map(row => row.map(printable)),
  ).join("\n");
}
