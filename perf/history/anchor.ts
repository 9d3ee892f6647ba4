import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";

/** The revision that every history entry is compared with. Changing it starts a new history. */
export interface Anchor {
  revision: string;
  why: string;
}

/** Reads perf/anchor.json. */
export function readAnchor(): Anchor {
  return JSON.parse(readFileSync(join(root, "perf", "anchor.json"), "utf8"));
}
