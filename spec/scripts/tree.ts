import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { temporaryFolder } from "../support/program.ts";

/** A temporary directory with these files. */
export function temporaryTree(files: Record<string, string>) {
  const tree = temporaryFolder("tree");
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(tree.path, path)), { recursive: true });
    writeFileSync(join(tree.path, path), text);
  }
  return tree;
}
