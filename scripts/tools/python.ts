import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../paths.ts";
import { installFromConda } from "./conda.ts";

/** pyarrow-core lacks the query engine and Parquet, which the tests don't need. */
const ARROW_PACKAGES = [
  "python=3.12",
  "numpy=2.5.4",
  "pyarrow-core=25.0.0",
  "pandas=3.0.6",
  "polars=1.44.2",
  "python-duckdb=1.5.1",
];
const ARROW_FOLDER = join(root, "build", "python");
/** Written last, so that an interrupted or outdated installation is repeated. */
const ARROW_STAMP = join(ARROW_FOLDER, "packages.txt");

/**
 * Returns the executable behind `python3` that can import `module`; undefined if there is none. The one on the PATH may lack
 * the module, and is often a version manager's shell script, which takes longer to start than Python itself.
 */
export function findPython(module = "sys"): string | undefined {
  for (const command of ["python3", "/usr/bin/python3"]) {
    const path = Bun.which(command);
    if (path === null) continue;
    const { success, stdout } = Bun.spawnSync([path, "-c", `import sys, ${module}; print(sys.executable)`]);
    if (success) return stdout.toString().trim();
  }
  return undefined;
}

/** Returns the Python that `installArrowPython` has installed; undefined if there is none. */
export function findArrowPython(): string | undefined {
  const isCurrent = existsSync(ARROW_STAMP) && readFileSync(ARROW_STAMP, "utf8") === ARROW_PACKAGES.join("\n");
  return isCurrent ? join(ARROW_FOLDER, "bin", "python") : undefined;
}

/** Installs a Python with pyarrow, pandas, polars and DuckDB if it is missing. Returns whether there is one now. */
export async function installArrowPython(): Promise<boolean> {
  if (findArrowPython() !== undefined) return true;
  if ((await installFromConda(ARROW_PACKAGES, ARROW_FOLDER)) !== undefined) return false;
  writeFileSync(ARROW_STAMP, ARROW_PACKAGES.join("\n"));
  return true;
}
