import { copyFileSync, mkdirSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { sizeText } from "../../src/base/size-text.ts";
import { hostTarget, targetName } from "../../src/native/platform.ts";
import { setUpOrExit } from "../build/setup.ts";
import { run, tail } from "../command.ts";
import { builtLibrary, root } from "../paths.ts";
import { findZig } from "../tools/zig.ts";
import { coreFor, prebuild, prebuiltLibrary, TARGETS, type TargetName } from "./prebuild.ts";

/** Names of the runtimes, which Bun gets from the npm registry. */
const RUNTIMES: Record<TargetName, string> = {
  "linux-x64-glibc": "bun-linux-x64",
  "linux-arm64-glibc": "bun-linux-arm64",
  "linux-x64-musl": "bun-linux-x64-musl",
  "linux-arm64-musl": "bun-linux-arm64-musl",
};

/** A program starts Workers by the paths of their files, so these are entries of their own. */
const ENTRIES = ["src/cli/main.ts", "src/server/housekeeping-worker.ts"];

const host = targetName(hostTarget()) as TargetName;

/** Builds the core for a target. Without zig, only this host's is possible. */
async function provideCore(target: TargetName): Promise<void> {
  const zig = await findZig();
  const core = coreFor(target);
  if (typeof zig === "string") return await prebuild(zig, core);
  if (target !== host) throw new Error(zig.missing);
  // The program would contain this one, which may be old.
  rmSync(prebuiltLibrary(core), { force: true });
  mkdirSync(dirname(prebuiltLibrary(target)), { recursive: true });
  copyFileSync(builtLibrary("release"), prebuiltLibrary(target));
}

/** Compiles the program `plasmid` with all that it needs. Returns its path. */
export async function buildBinary(target: TargetName): Promise<string> {
  await provideCore(target);
  const file = join(root, "build", target === host ? "plasmid" : `plasmid-${target}`);
  await compileBinary(target, root, file);
  return file;
}

/** Compiles the program from a folder with the files of the package, the core among them. */
export async function compileBinary(target: TargetName, folder: string, file: string): Promise<void> {
  const command = [
    process.execPath,
    "build",
    "--compile",
    `--target=${RUNTIMES[target]}`,
    // Messages and views of values name classes, so identifiers stay.
    "--minify-syntax",
    "--minify-whitespace",
    // Parsing the sources would take two thirds of the start.
    ...["--bytecode", "--format=esm"],
    // A server must not take settings from files of the folder in which it happens to start.
    "--no-compile-autoload-dotenv",
    "--no-compile-autoload-bunfig",
    ...ENTRIES,
    "--outfile",
    file,
  ];
  const { code, output } = await run(command, { cwd: folder });
  if (code !== 0) throw new Error(`the program cannot be built for ${target}:\n${tail(output, 30)}`);
}

if (import.meta.main) {
  const { positionals, values } = parseArgs({ options: { all: { type: "boolean" } }, allowPositionals: true });
  const unknown = positionals.find(name => !Object.hasOwn(TARGETS, name));
  if (unknown !== undefined) {
    console.error(`there is no target ${unknown}: give ${Object.keys(TARGETS).join(", ")}, or --all`);
    process.exit(2);
  }
  await setUpOrExit();
  const targets = values.all
    ? (Object.keys(TARGETS) as TargetName[])
    : ((positionals.length > 0 ? positionals : [host]) as TargetName[]);
  for (const target of targets) {
    const file = await buildBinary(target);
    console.log(`${file}  ${sizeText(statSync(file).size)}`);
  }
}
