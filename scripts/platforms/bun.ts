import { delimiter, dirname, join } from "node:path";
import { run, tail } from "../command.ts";
import { root } from "../paths.ts";
import type { Outcome } from "../test/report.ts";
import { runSpecs } from "../test/specs.ts";
import { installFromNpm } from "../tools/npm.ts";

/** The directory for each platform's tools and builds. */
export const PLATFORMS_DIRECTORY = join(root, "build", "platforms");

/** Downloads a Bun release from npm, and returns its path. */
export function installBun(name: string, version: string): Promise<string> {
  return installFromNpm(name, version, "bin/bun");
}

/** Downloads a version of Bun for this machine, and returns its path. */
function installHostBun(version: string): Promise<string> {
  return installBun(process.arch === "arm64" ? "@oven/bun-linux-aarch64" : "@oven/bun-linux-x64", version);
}

/** Runs specs and their child processes on another version of Bun. */
export async function runSpecsOnBun(version: string, specs: readonly string[]): Promise<Outcome> {
  const bun = await installHostBun(version);
  return runSpecs(specs, { bun: [bun], env: { PATH: `${dirname(bun)}${delimiter}${process.env.PATH}` } });
}

/** Returns the newest version of Bun in the npm registry. */
export async function newestBun(): Promise<string> {
  const { code, output } = await run(["npm", "view", "bun", "version", "--silent"]);
  if (code !== 0) throw new Error(`npm cannot look up the newest Bun:\n${tail(output, 10)}`);
  return output.trim();
}
