import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Side } from "../compare/pair.ts";

/** A hash of the measured code: the library and the files that match `sources`. */
export function artifactOf({ tree, library }: Side, sources = "src/**/*.ts"): string {
  return hashOf(readFileSync(library), tree, [sources]);
}

/** A 16-digit hash of `prefix`, and of the files that match `patterns`, except for documentation. */
export function hashOf(prefix: string | Uint8Array, tree: string, patterns: readonly string[]): string {
  const hash = createHash("sha256").update(prefix);
  for (const path of patterns.flatMap(pattern => [...new Bun.Glob(pattern).scanSync(tree)]).sort()) {
    if (!path.endsWith(".md")) hash.update(path).update(readFileSync(join(tree, path)));
  }
  return hash.digest("hex").slice(0, 16);
}
