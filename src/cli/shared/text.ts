import type { ProcessId } from "../../base/system/process-id.ts";
import { printable } from "../../base/text/printable.ts";
import { formatTable } from "../../base/text/table.ts";
import type { StructureCounts } from "../../snapshot/format/save-format.ts";
import type { ObjectInfo } from "../../store/admin/object-info.ts";

/** Formats a duration in a single unit: `90 s`, `5 min`, `7 h`. */
export function formatAge(ms: number): string {
  const seconds = Math.round(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`;
}

/** Formats a count as `1 object` or `2 objects`. */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}

/** Returns the last column of a process's row if its pid is not valid in this namespace, and otherwise "". */
export function namespaceNote({ pidNamespace }: ProcessId): string {
  return pidNamespace === undefined ? "" : `  (in another pid namespace) pid:[${pidNamespace}]`;
}

/** Labels an object by its name, by the structure it implements (such as a lock), or by its ref. */
export function objectLabel({ name, structure, ref }: Pick<ObjectInfo, "name" | "structure" | "ref">): string {
  return printable(structure === undefined ? (name ?? ref) : `${structure.kind} ${structure.name}`);
}

/** Labels a cache's entry by its key, with its namespaces in parentheses. */
export function keyLabel(key: string, namespaces: readonly string[], isError = false): string {
  const notes = [...namespaces.map(namespace => `namespace ${namespace}`), ...(isError ? ["error"] : [])];
  return printable(notes.length === 0 ? key : `${key}  (${notes.join(", ")})`);
}

/** Formats a table, escaping control characters in the cells. */
export function printableTable(headings: readonly string[], rows: readonly (readonly string[])[]): string {
  return formatTable(
    headings,
    rows.map(row => row.map(printable)),
  ).join("\n");
}

/** Describes what a save or load has covered, like "2 objects, 1 counter, 39 messages". */
export function contentsText({ objects, counters, messages }: StructureCounts & { objects: number }): string {
  const others = [counters && counted(counters, "counter"), messages && counted(messages, "message")];
  return [counted(objects, "object"), ...others.filter(Boolean)].join(", ");
}

/** The manual's word for each kind of hold whose name in JSON differs. */
export const HOLD_LABELS: Readonly<Record<string, string>> = {
  lease: "view",
  handle: "ref",
  containment: "contained",
  cache: "evictable",
};
