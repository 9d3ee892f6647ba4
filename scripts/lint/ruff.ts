import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Diagnostic } from "@astral-sh/ruff-wasm-nodejs";
import type { CommandResult } from "../command.ts";
import { root } from "../paths.ts";

/** Lints and formats the Python files with the settings in python/pyproject.toml. */
export async function lintPython(write: boolean): Promise<CommandResult> {
  const { PositionEncoding, Workspace } = await import("@astral-sh/ruff-wasm-nodejs");
  const project = Bun.TOML.parse(readFileSync(join(root, "python/pyproject.toml"), "utf8")) as {
    tool: { ruff: object };
  };
  using ruff = new Workspace(project.tool.ruff, PositionEncoding.Utf16);
  const output: string[] = [];
  for (const path of [...new Bun.Glob("{examples,perf,python,spec}/**/*.py").scanSync(root)].sort()) {
    const text = readFileSync(join(root, path), "utf8");
    const formatted = ruff.format(text);
    if (write && formatted !== text) writeFileSync(join(root, path), formatted);
    else if (formatted !== text) output.push(`${path} is not formatted: bun run format\n`);
    for (const { code, message, start_location: at } of ruff.check(formatted) as Diagnostic[]) {
      output.push(`${path}:${at.row}: ${code} ${message}\n`);
    }
  }
  return { code: output.length === 0 ? 0 : 1, output: output.join("") };
}
