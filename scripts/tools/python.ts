import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../paths.ts";
import { installFromConda } from "./conda.ts";

/** The conda packages for the Arrow tests. pyarrow-core and libparquet suffice, because they need no query engine. */
const ARROW_PACKAGES = [
  "python=3.12",
  "numpy=2.5.4",
  "pyarrow-core=25.0.0",
  "libparquet=25.0.0",
  "pandas=3.0.6",
  "polars=1.44.2",
  "python-duckdb=1.5.1",
];
const ARROW_PREFIX = join(root, "build", "python");
/** A file that lists the installed packages. If it is missing or outdated, the installation runs again. */
const ARROW_STAMP = join(ARROW_PREFIX, "packages.txt");

/**
 * Returns the path of a Python interpreter that has `module`, if any. It does not just return the `python3` on
 * the PATH, which may lack the module or be a version manager's slow-starting shim.
 */
export function findPython(module = "sys"): string | undefined {
  for (const command of ["python3", "/usr/bin/python3"]) {
    const path = Bun.which(command);
    if (path === null) continue;
    // Importing numpy would take ten times as long.
    const program = `import sys, importlib.util; assert importlib.util.find_spec("${module}"); print(sys.executable)`;
    const { success, stdout } = Bun.spawnSync([path, "-c", program]);
    if (success) return stdout.toString().trim();
  }
  return undefined;
}

/** Returns the interpreter installed by `installArrowPython`, if any. */
export function findArrowPython(): string | undefined {
  const isCurrent = existsSync(ARROW_STAMP) && readFileSync(ARROW_STAMP, "utf8") === ARROW_PACKAGES.join("\n");
  return isCurrent ? join(ARROW_PREFIX, "bin", "python") : undefined;
}

/** Installs the oldest supported Python with the last pip that builds in a temporary copy. Returns it, if available. */
export async function installOldPip(): Promise<string | undefined> {
  const prefix = join(root, "build", "old-pip");
  const isInstalled = existsSync(join(prefix, "bin", "pip"));
  if (!isInstalled && (await installFromConda(["python=3.9", "pip=21.2.4"], prefix)) !== undefined) return undefined;
  return join(prefix, "bin", "python");
}

/** Installs Python with pyarrow, pandas, polars and DuckDB, if micromamba can. */
export async function installArrowPython(): Promise<void> {
  const failure = await installFromConda(ARROW_PACKAGES, ARROW_PREFIX);
  if (failure === undefined) writeFileSync(ARROW_STAMP, ARROW_PACKAGES.join("\n"));
}
