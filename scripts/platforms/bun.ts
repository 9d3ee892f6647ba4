import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { run, tail } from "../command.ts";
import { root } from "../paths.ts";
import type { Outcome } from "../test/report.ts";
import { runSpecs } from "../test/specs.ts";

/** The directory for each platform's tools and builds. */
export const PLATFORMS_DIRECTORY = join(root, "build", "platforms");

/** The oldest version that the package supports. */
export const OLDEST_BUN = "1.4.5";
/** The Bun version that a fresh install gets. `verify:full` runs the specs on it too. */
export const NEWER_BUN = "1.5.0";

/** The checksums of pinned versions in the npm registry. */
const PINNED: Record<string, string> = {
  "@oven/bun-linux-x64@1.5.0":
    "sha512-D42dKQKqEJGGJ7ECSHkF8BV2M/nTP6ZJPr1p1ph3LHo79R4WPicLRDewd9O7yLRnExExNmr033YebWE8INHAPg==",
  "@oven/bun-linux-aarch64@1.5.0":
    "sha512-2wuCl4uzDRyEcce91YcO/znzgCJPHNQ4tWp8tA24hreFW0jVlOwochNZ4ikPQ7rLFuh13ZpnWj766m3JcrVYhQ==",
  "@oven/bun-linux-x64-musl@1.4.5":
    "sha512-10QoW/YfTgnURaGEaHpJCiXjLI2e5iTtfVDaA5JKcyUzaa1cq6cVUY9/Uq5XkYzvtRjHLRe9Oj/lTDIQcxy8HQ==",
  "@oven/bun-linux-aarch64@1.4.5":
    "sha512-4BXmsSKnjOrlGWqZV4x/oWa7AVoR+B6lCXddMzOAXBIm3t50eslg9wb66gmtW1AamEQ1l1CDvmmruysEhqOWMg==",
};

const EXECUTABLE = "package/bin/bun";

/** Downloads a Bun release from npm, and returns its path. Unpinned versions rely on npm's own integrity check. */
export async function installBun(name: string, version: string): Promise<string> {
  const directory = join(PLATFORMS_DIRECTORY, `${name.replace("@oven/", "")}-${version}`);
  const bun = join(directory, EXECUTABLE);
  if (existsSync(bun)) return bun;
  const id = `${name}@${version}`;
  mkdirSync(dirname(bun), { recursive: true });
  // Another process may be downloading it too, so move it into place only when it is complete.
  const staging = mkdtempSync(join(directory, "download-"));
  try {
    const { code, output } = await run(["npm", "pack", id, "--silent", "--pack-destination", staging]);
    if (code !== 0) throw new Error(`npm cannot download ${id}:\n${tail(output, 10)}`);
    const archive = join(staging, tail(output, 1).trim());
    const checksum = `sha512-${new Bun.CryptoHasher("sha512").update(readFileSync(archive)).digest("base64")}`;
    if (id in PINNED && checksum !== PINNED[id]) throw new Error(`${id} has an unexpected checksum: ${checksum}`);
    const unpacked = await run(["tar", "xzf", archive, "-C", staging]);
    if (unpacked.code !== 0) throw new Error(`${id} cannot be unpacked:\n${unpacked.output}`);
    chmodSync(join(staging, EXECUTABLE), 0o755);
    renameSync(join(staging, EXECUTABLE), bun);
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
  return bun;
}

/** Downloads a version of Bun for this machine, and returns its path. */
export function installHostBun(version: string): Promise<string> {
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
