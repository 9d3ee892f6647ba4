import { copyFileSync, mkdirSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { formatBytes } from "../../src/base/units/size-text.ts";
import { targetName } from "../../src/native/platform.ts";
import { setUpOrExit } from "../build/setup.ts";
import { builtLibrary, root } from "../paths.ts";
import { findZig } from "../tools/zig.ts";
import { compileBinary } from "./executable.ts";
import { coreFor, prebuild, prebuiltLibrary, TARGETS, type TargetName } from "./prebuild.ts";

const host = targetName() as TargetName;

/** Builds the core for a target. Without zig, only the host's target can be built. */
async function provideCore(target: TargetName): Promise<void> {
  const zig = await findZig();
  const core = coreFor(target);
  if (typeof zig === "string") return await prebuild(zig, core);
  if (target !== host) throw new Error(zig.missing);
  // Remove any stale prebuilt library, or the executable would embed it instead of the one copied below.
  rmSync(prebuiltLibrary(core), { force: true });
  mkdirSync(dirname(prebuiltLibrary(target)), { recursive: true });
  copyFileSync(builtLibrary("release"), prebuiltLibrary(target));
}

/** Builds the standalone `plasmid` executable, and returns its path. */
export async function buildBinary(target: TargetName): Promise<string> {
  await provideCore(target);
  const file = join(root, "build", target === host ? "plasmid" : `plasmid-${target}`);
  await compileBinary(target, root, file);
  return file;
}

if (import.meta.main) {
  const { positionals, values } = parseArgs({ options: { all: { type: "boolean" } }, allowPositionals: true });
  const unknown = positionals.find(name => !Object.hasOwn(TARGETS, name));
  if (unknown !== undefined) {
    console.error(`unknown target ${unknown}: use ${Object.keys(TARGETS).join(", ")}, or --all`);
    process.exit(2);
  }
  await setUpOrExit();
  const targets = values.all
    ? (Object.keys(TARGETS) as TargetName[])
    : ((positionals.length > 0 ? positionals : [host]) as TargetName[]);
  for (const target of targets) {
    const file = await buildBinary(target);
    console.log(`${file}  ${formatBytes(statSync(file).size)}`);
  }
}
