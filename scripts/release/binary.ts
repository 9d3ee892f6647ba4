import { copyFileSync, mkdirSync, rmSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseArgs } from "node:util";
import { formatBytes } from "../../src/base/size-text.ts";
import { hostTarget, targetName } from "../../src/native/platform.ts";
import { setUpOrExit } from "../build/setup.ts";
import { run, tail } from "../command.ts";
import { builtLibrary, root } from "../paths.ts";
import { findZig } from "../tools/zig.ts";
import { coreFor, prebuild, prebuiltLibrary, TARGETS, type TargetName } from "./prebuild.ts";

/** The `bun build --compile` target for each platform. Bun downloads these runtimes from npm. */
const RUNTIMES: Record<TargetName, string> = {
  "linux-x64-glibc": "bun-linux-x64",
  "linux-arm64-glibc": "bun-linux-arm64",
  "linux-x64-musl": "bun-linux-x64-musl",
  "linux-arm64-musl": "bun-linux-arm64-musl",
};

/** Workers are started by file path, so each needs its own entry point. */
const ENTRIES = ["src/cli/main.ts", "src/server/housekeeping-worker.ts"];

const host = targetName(hostTarget()) as TargetName;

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

/** Compiles the executable from a directory that contains the package, including the core. */
export async function compileBinary(target: TargetName, directory: string, file: string): Promise<void> {
  const command = [
    process.execPath,
    "build",
    "--compile",
    `--target=${RUNTIMES[target]}`,
    // Identifiers are not minified, because error messages and inspected values show class names.
    "--minify-syntax",
    "--minify-whitespace",
    // Without bytecode, parsing takes two thirds of the startup time.
    ...["--bytecode", "--format=esm"],
    // Don't load .env or bunfig.toml: a server must not pick up settings from the directory it happens to start in.
    "--no-compile-autoload-dotenv",
    "--no-compile-autoload-bunfig",
    ...ENTRIES,
    "--outfile",
    file,
  ];
  const { code, output } = await run(command, { cwd: directory });
  if (code !== 0) throw new Error(`the executable cannot be built for ${target}:\n${tail(output, 30)}`);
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
