import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type CommandResult, run } from "../command.ts";
import { root } from "../paths.ts";

/** Lints the cluster directory's scripts as Redis receives them, because their files share local variables. */
export async function lintLua(): Promise<CommandResult> {
  // `verify:full` reports that it is missing, and installs it with --install.
  if (Bun.which("luacheck") === null) return { code: 0, output: "" };
  const directory = join(root, "build", "lua");
  mkdirSync(directory, { recursive: true });
  const files: string[] = [];
  for (const [name, script] of Object.entries(await import("../../src/cluster/directory/scripts.ts"))) {
    if (typeof script !== "object") continue;
    files.push(join(directory, `${name.toLowerCase()}.lua`));
    writeFileSync(files.at(-1)!, script.text);
  }
  const redis = ["--std", "lua51", "--read-globals", "redis", "cjson", "ARGV"];
  // No script uses all of the shared variables (211 and 231).
  return await run([
    "luacheck",
    ...files,
    ...redis,
    "--ignore",
    "211",
    "231",
    "--no-max-line-length",
    "--no-color",
    "--quiet",
    "--codes",
  ]);
}
