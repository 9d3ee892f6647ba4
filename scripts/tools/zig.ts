import { existsSync } from "node:fs";
import { join } from "node:path";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import { installFromConda } from "./conda.ts";

/** The compiler version is pinned, so that builds of the released libraries are reproducible. */
export const ZIG_VERSION = "0.15.2";

const PREFIX = join(root, "build", "zig");

/** Returns the path of zig, installing it with micromamba if needed. On failure, returns install instructions. */
export async function findZig(): Promise<string | { missing: string }> {
  const installed = join(PREFIX, "bin", "zig");
  for (const path of [process.env.ZIG, Bun.which("zig"), existsSync(installed) ? installed : null]) {
    if (path && (await versionOf(path)) === ZIG_VERSION) return path;
  }
  const failure = await installFromConda(`zig=${ZIG_VERSION}`, PREFIX);
  if (failure === undefined) return installed;
  return {
    missing: `The cores of all targets are built with zig ${ZIG_VERSION}, which is missing. Install it from https://ziglang.org/download or from conda-forge, and set ZIG to its path.\n${failure}`,
  };
}

async function versionOf(path: string): Promise<string | undefined> {
  if (!existsSync(path)) return undefined;
  const { code, output } = await run([path, "version"]);
  return code === 0 ? output.trim() : undefined;
}
