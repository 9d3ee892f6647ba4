import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";

/** Explains a known, lasting change in a probe's speed, so that the change is no longer reported as new. */
export interface Mark {
  probe: string;
  /** The first measured revision with the new speed. */
  revision: string;
  why: string;
}

export const MARKS = join(root, "perf", "marks.json");

export function readMarks(file = MARKS): Mark[] {
  try {
    return JSON.parse(readFileSync(file, "utf8"));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return [];
    throw error;
  }
}

/** Adds a mark, replacing any existing mark for the same probe and revision. */
export function addMark(mark: Mark, file = MARKS): void {
  const others = readMarks(file).filter(({ probe, revision }) => probe !== mark.probe || revision !== mark.revision);
  writeFileSync(file, `${JSON.stringify([...others, mark], null, 2)}\n`);
}
