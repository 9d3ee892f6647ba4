import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type CommandResult, run } from "../command.ts";
import { root } from "../paths.ts";
import { findPython } from "../tools/python.ts";

/**
 * Type-checks all Python sources except those excluded in pyrightconfig.json: tests, and files that predate this check.
 */
export async function checkPythonTypes(tree = root): Promise<CommandResult> {
  const { exclude } = JSON.parse(readFileSync(join(tree, "pyrightconfig.json"), "utf8")) as { exclude: string[] };
  const files = [...new Bun.Glob("{deploy,examples,perf,python,scripts,src}/**/*.py").scanSync(tree)];
  const checked = files.filter(file => !exclude.includes(file));
  if (checked.length === 0) return { code: 0, output: "" };
  const python = findPython("numpy");
  // Treat warnings as errors only if numpy is installed. Without it, every import of numpy causes a warning.
  const options = python === undefined ? [] : ["--pythonpath", python, "--warnings"];
  return await run([process.execPath, join(root, "node_modules/pyright/index.js"), ...options, ...checked], {
    cwd: tree,
  });
}
