import { existsSync } from "node:fs";
import { join } from "node:path";
import { lintTypes } from "../api/main.ts";
import { installPackages } from "../build/setup.ts";
import { type CommandResult, run } from "../command.ts";
import { root } from "../paths.ts";
import { lintSystems } from "./linux-only.ts";
import { lintLua } from "./lua.ts";
import { checkPythonTypes } from "./pyright.ts";
import { lintPython } from "./ruff.ts";
import { lintRegexes } from "./slow-regexes.ts";

export interface Linter {
  name: string;
  /** Matches the files whose changes can affect the result. */
  inputs: RegExp;
  /** Runs the linter, applying fixes if `write` is set. If `changed` is given, it may skip all other files. */
  lint: (write: boolean, changed?: readonly string[]) => Promise<CommandResult>;
}

export const linters: Linter[] = [
  // "types" comes first, because it generates the declarations that the type checks below read.
  { name: "types", inputs: /^(src|types|scripts|docs\/reference)\/|^package\.json$/, lint: lintTypes },
  { name: "tsc", inputs: /\.(ts|json)$/, lint: () => tsc(".") },
  { name: "biome", inputs: /\.(ts|c?js|json|grit)$/, lint: biome },
  // Browser code has different globals, so it has its own tsconfig.
  { name: "tsc, dashboard", inputs: /^perf\/|\.json$/, lint: () => tsc("perf/dashboard/client") },
  { name: "tsc, page", inputs: /^src\/|\.json$/, lint: () => tsc("src/server/page/client") },
  { name: "tsc, JavaScript", inputs: /^types\/|\.(js|json)$/, lint: () => tsc("scripts/lint/javascript") },
  { name: "luacheck", inputs: /^src\/cluster\/directory\//, lint: lintLua },
  { name: "clang-format", inputs: /\.([ch]|clang-format)$/, lint: clangFormat },
  { name: "ruff", inputs: /\.(py|toml)$/, lint: lintPython },
  { name: "pyright", inputs: /\.py$|^pyrightconfig\.json$/, lint: () => checkPythonTypes() },
  { name: "systems", inputs: /^(src|scripts)\//, lint: lintSystems },
  { name: "regexes", inputs: /^(src|scripts)\//, lint: (_write, changed) => lintRegexes(changed) },
];

function tsc(project: string): Promise<CommandResult> {
  const cache = ["--incremental", "--tsBuildInfoFile", join(root, "build", "tsc", project, "tsbuildinfo")];
  return run([process.execPath, modules("typescript/bin/tsc"), "-p", project, ...cache]);
}

function biome(write: boolean, changed?: readonly string[]): Promise<CommandResult> {
  const mode = write ? ["--write"] : ["--error-on-warnings"];
  const hasNewRules = changed?.some(path => /^(biome|package)\.json$|\.grit$/.test(path));
  const files = changed === undefined || hasNewRules ? [] : changed.filter(path => existsSync(join(root, path)));
  const command = [process.execPath, modules("@biomejs/biome/bin/biome"), "check", "--no-errors-on-unmatched"];
  return run([...command, ...mode, ...files]);
}

async function clangFormat(write: boolean): Promise<CommandResult> {
  // The npm package ships only an x64 binary; elsewhere, fall back to the system's.
  const shipped = modules(`clang-format/bin/linux_${process.arch}/clang-format`);
  const bin = existsSync(shipped) ? shipped : Bun.which("clang-format");
  if (!bin) return { code: 1, output: "clang-format is missing: apt-get install clang-format\n" };
  const files = [...new Bun.Glob("{csrc,spec,perf,scripts}/**/*.{c,h}").scanSync(root)].sort();
  if (files.length === 0) return { code: 0, output: "" };
  return run([bin, ...(write ? ["-i"] : ["--dry-run", "-Werror"]), ...files]);
}

function modules(path: string): string {
  return join(root, "node_modules", path);
}

if (import.meta.main) {
  const write = process.argv.includes("--write");
  await installPackages();
  let failed = false;
  for (const { name, lint } of linters) {
    const { code, output } = await lint(write);
    console.log(`${name.padEnd(16)}${code === 0 ? "ok" : "failed"}`);
    if (code !== 0) console.log(output);
    failed ||= code !== 0;
  }
  process.exit(failed ? 1 : 0);
}
