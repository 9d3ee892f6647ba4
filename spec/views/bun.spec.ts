import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { preloadIn } from "../support/program.ts";
import { testViews } from "./matrix.ts";

testViews(process.execPath, directory => {
  mkdirSync(join(directory, "node_modules"));
  symlinkSync(root, join(directory, "node_modules", "plasmid-store"));
  preloadIn(directory);
});
