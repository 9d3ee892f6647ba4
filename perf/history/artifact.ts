import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Side } from "../compare/pair.ts";

/** A 16-digit hash of the measured code: the library and the files that match `sources`, by default those of src/. */
export function artifactOf({ tree, library }: Side, ...sources: string[]): string {
  const hash = createHash("sha256").update(readFileSync(library));
  const patterns = sources.length === 0 ? ["src/**/*.ts"] : sources;
  for (const path of patterns.flatMap(pattern => [...new Bun.Glob(pattern).scanSync(tree)]).sort()) {
    hash.update(path).update(readFileSync(join(tree, path)));
  }
  return hash.digest("hex").slice(0, 16);
}
