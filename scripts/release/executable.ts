/**
 * Compiles the standalone `plasmid` executable. The package includes this script for users of Node.js: run by itself, it
 * writes the executable to the working directory.
 */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { devDependencies } from "../../package.json" with { type: "json" };
import { attempt } from "../../src/base/attempt.ts";
import { PACKAGE_ROOT } from "../../src/base/package-root.ts";
import { libraryPaths } from "../../src/native/library.ts";
import { targetName } from "../../src/native/platform.ts";
import type { TargetName } from "./prebuild.ts";

/** The `bun build --compile` target for each platform. Bun downloads these runtimes from npm. */
const RUNTIMES: Record<TargetName, string> = {
  "linux-x64-glibc": "bun-linux-x64",
  "linux-arm64-glibc": "bun-linux-arm64",
  "linux-x64-musl": "bun-linux-x64-musl",
  "linux-arm64-musl": "bun-linux-arm64-musl",
};

/** Workers are started by file path, so each needs its own entry point. */
const ENTRIES = [
  "src/cli/main.ts",
  "src/server/housekeeping/housekeeping-worker.ts",
  "src/server/memory/memory-worker-main.ts",
];

/** An optional peer of the package, but nothing can be added to an executable later. */
const ARROW = "@uwdata/flechette";

/** Installs the Arrow library in an empty directory, so that the user's project stays as it is. */
function installArrow(cwd: string): void {
  writeFileSync(join(cwd, "package.json"), JSON.stringify({ dependencies: { [ARROW]: devDependencies[ARROW] } }));
  if (!Bun.spawnSync([process.execPath, "install", "--ignore-scripts"], { cwd }).success)
    console.warn(
      `${ARROW} could not be downloaded, so the executable will refuse Arrow tables. Install it in your project, and build again.`,
    );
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
  const extras = mkdtempSync(join(tmpdir(), "plasmid-executable-"));
  using _ = { [Symbol.dispose]: () => rmSync(extras, { recursive: true }) };
  if (attempt(() => Bun.resolveSync(ARROW, directory)) === undefined) installArrow(extras);
  const env = {
    ...process.env,
    NODE_PATH: [join(extras, "node_modules"), process.env.NODE_PATH ?? []].flat().join(":"),
  };
  const child = Bun.spawn(command, { cwd: directory, env, stdout: "ignore", stderr: "pipe" });
  const errors = await child.stderr.text();
  if ((await child.exited) !== 0) throw new Error(`the executable cannot be built for ${target}:\n${errors}`);
}

if (import.meta.main) {
  // In a git install, this compiles the core.
  libraryPaths();
  const file = resolve("plasmid");
  await compileBinary(targetName() as TargetName, PACKAGE_ROOT, file);
  console.log(file);
}
