import { copyFileSync, mkdirSync, readdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { installNode } from "../../scripts/node/install.ts";
import { root } from "../../scripts/paths.ts";
import { findPython } from "../../scripts/tools/python.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { type Companion, type Ended, runProgram, temporaryFolder } from "../support/program.ts";
import type { Release } from "./releases.ts";

let interpreter: string | undefined;

/** Undefined if no interpreter has numpy. Found on demand, because that starts a process. */
export function python(): string | undefined {
  interpreter ??= findPython("numpy");
  return interpreter;
}

/** The other packages that programs import. */
const PEERS = ["@uwdata", "keyv", "unstorage"];

/** The file names of the programs that were written against a release. */
export function programsOf(release: Release): string[] {
  return readdirSync(release.programs)
    .filter(name => /\.(ts|mts|cjs|py)$/.test(name))
    .sort();
}

/** Whether a program also runs on Node.js, with the same output. */
export function isPortable(program: string): boolean {
  return /\.(mts|cjs)$/.test(program);
}

export function outputFileOf(release: Release, program: string): string {
  return join(release.programs, program.replace(/\.\w+$/, ".out"));
}

/** Whether this machine has the optional software that a program needs. */
export function canRun(program: string): boolean {
  return program.endsWith(".py") ? python() !== undefined : program !== "cluster.ts" || !withoutDirectory;
}

/** Creates an application in `directory`, whose dependency `packageName` is the given checkout. */
export function createProject(directory: string, packageName: string, checkout: string): void {
  mkdirSync(join(directory, "node_modules"), { recursive: true });
  symlinkSync(checkout, join(directory, "node_modules", packageName));
  for (const peer of PEERS) symlinkSync(join(root, "node_modules", peer), join(directory, "node_modules", peer));
}

/** Runs a program of a release against a checkout, in a project of its own. */
export async function runRecorded(
  release: Release,
  program: string,
  checkout: string,
  runtime: "bun" | "node" = "bun",
): Promise<Ended> {
  using project = temporaryFolder("compat");
  createProject(project.path, release.packageName, checkout);
  const script = join(project.path, program);
  copyFileSync(join(release.programs, program), script);
  if (program === "capture.ts") {
    writeFileSync(join(project.path, "bunfig.toml"), `preload = ["${release.packageName}/capture"]`);
  }
  // runProgram starts Bun, which runs shell scripts too.
  const launcher = join(project.path, "launch.sh");
  if (runtime === "node") {
    writeFileSync(launcher, `"${await installNode()}" "${script}"`);
    return await runProgram(launcher, project.path);
  }
  if (!program.endsWith(".py")) {
    return await runProgram(script, project.path, process.env, program === "cluster.ts" ? withRedis : undefined);
  }
  writeFileSync(launcher, `"${python()}" -B "${script}"`);
  return await runProgram(launcher, project.path, {
    ...process.env,
    PYTHONPATH: join(checkout, "python"),
    BUN: process.execPath,
  });
}

const withRedis: Companion = async () => {
  const server = await startDirectory();
  return Object.assign(server, { env: { REDIS_URL: server.url } });
};
