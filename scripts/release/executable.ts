/**
 * Compiles the standalone `plasmid` executable. The package includes this script for users of Node.js: run by itself, it
 * writes the executable to the working directory.
 */
import { resolve } from "node:path";
import { PACKAGE_ROOT } from "../../src/base/package-root.ts";
import { libraryPaths } from "../../src/native/library.ts";
import { hostTarget, targetName } from "../../src/native/platform.ts";
import type { TargetName } from "./prebuild.ts";

/** The `bun build --compile` target for each platform. Bun downloads these runtimes from npm. */
const RUNTIMES: Record<TargetName, string> = {
  "linux-x64-glibc": "bun-linux-x64",
  "linux-arm64-glibc": "bun-linux-arm64",
  "linux-x64-musl": "bun-linux-x64-musl",
  "linux-arm64-musl": "bun-linux-arm64-musl",
};

/** Workers are started by file path, so each needs its own entry point. */
const ENTRIES = ["src/cli/main.ts", "src/server/housekeeping-worker.ts", "src/server/memory-worker-main.ts"];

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
  const child = Bun.spawn(command, { cwd: directory, stdout: "ignore", stderr: "pipe" });
  const errors = await child.stderr.text();
  if ((await child.exited) !== 0) throw new Error(`the executable cannot be built for ${target}:\n${errors}`);
}

if (import.meta.main) {
  // In a git install, this compiles the core.
  libraryPaths();
  const file = resolve("plasmid");
  await compileBinary(targetName(hostTarget()) as TargetName, PACKAGE_ROOT, file);
  console.log(file);
}
