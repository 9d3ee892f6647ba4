import { createHash } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { isInProcess } from "../../src/native/backend.ts";
import { run, tail } from "../command.ts";
import { builtLibrary, type Preset, root } from "../paths.ts";
import { missingTools } from "../tools/toolchain.ts";
import { MEMORY_CORE, updateMemoryCore } from "./memory-core.ts";

/** A setup step failed. Only the message is shown, without a stack trace. */
export class SetupError extends Error {}

/** Installs the packages of bun.lock. Returns whether any were missing. */
export async function installPackages(): Promise<boolean> {
  const { code, output } = await run([process.execPath, "install", "--frozen-lockfile"]);
  if (code !== 0) throw new SetupError(`bun install failed:\n${tail(output, 20)}`);
  return !output.includes("(no changes)");
}

/** The inputs of the native build. */
const SOURCES = ["CMake*", "csrc/**/*", "spec/csrc/**/*", "spec/soak/*.c", "perf/native/**/*"];

/** The limits of each CMake command. */
interface Limits {
  timeoutMs?: number;
}

/** Configures a preset, and builds its library and the given targets. Returns whether the library has changed. */
export async function buildCore(
  preset: Preset,
  targets: readonly string[] = [],
  limits: Limits = {},
): Promise<boolean> {
  const library = builtLibrary(preset);
  // Even a no-op CMake build takes two seconds. Skip it if the stamp file lists the same source hash and targets.
  const stamp = join(root, "build", preset, ".built");
  const sources = hashOfSources();
  const [builtFrom, ...built] = existsSync(stamp) ? readFileSync(stamp, "utf8").split("\n") : [];
  const isCurrent = builtFrom === sources && existsSync(library);
  if (isCurrent && targets.every(target => built.includes(target))) return false;
  // Remove the stale stamp first, in case the build fails halfway.
  if (!isCurrent) rmSync(stamp, { force: true });
  const missing = missingTools();
  if (missing) throw new SetupError(missing);
  const before = modifiedAt(library);
  mkdirSync(join(root, "build"), { recursive: true });
  await cmake(["--preset", preset], preset, limits);
  await cmake(
    ["--build", "--preset", preset, "-j", String(availableParallelism()), "--target", "plasmid", ...targets],
    preset,
    limits,
  );
  writeFileSync(stamp, [sources, ...(isCurrent ? built : []), ...targets].join("\n"));
  return modifiedAt(library) !== before;
}

/** Builds the WebAssembly core. Returns whether it has changed. */
async function buildMemory(): Promise<boolean> {
  const before = modifiedAt(MEMORY_CORE);
  await updateMemoryCore().catch((error: Error) => {
    throw new SetupError(error.message);
  });
  return modifiedAt(MEMORY_CORE) !== before;
}

function hashOfSources(): string {
  const hash = createHash("sha256");
  for (const file of SOURCES.flatMap(pattern => [...new Bun.Glob(pattern).scanSync(root)]).sort()) {
    hash
      .update(`${file}\0`)
      .update(readFileSync(join(root, file)))
      .update("\0");
  }
  return hash.digest("hex");
}

/** Builds this system's core and the given targets. Returns whether the core has changed. */
export function updateCore(targets?: readonly string[]): Promise<boolean> {
  return isInProcess() ? buildMemory() : buildCore("release", targets);
}

/** Installs packages, and builds this system's core and the given targets. Prints one line per step. */
export async function setUp(targets?: readonly string[]): Promise<void> {
  const results = await Promise.allSettled([
    step("packages", installPackages),
    step("core", () => updateCore(targets)),
  ]);
  // Throw only after both steps have settled, so that neither is left running.
  for (const result of results) if (result.status === "rejected") throw result.reason;
}

/** Runs `setUp` at the start of a command. If it fails, prints the reason and exits. */
export function setUpOrExit(targets?: readonly string[]): Promise<void> {
  return setUp(targets).catch(exitOnSetupError);
}

export function exitOnSetupError(error: unknown): never {
  if (!(error instanceof SetupError)) throw error;
  console.error(error.message);
  process.exit(1);
}

async function step(name: string, work: () => Promise<boolean>): Promise<void> {
  const start = performance.now();
  const changed = await work();
  const seconds = ((performance.now() - start) / 1000).toFixed(1);
  // Progress goes to stderr, because stdout is for the command's result, which may be JSON.
  console.error(`set-up  ${name.padEnd(10)}${changed ? "done" : "up to date"}, ${seconds} s`);
}

async function cmake(args: string[], preset: Preset, limits: Limits): Promise<void> {
  // Lock the build directory: concurrent commands in one checkout would corrupt each other's builds.
  const lock = Bun.which("flock") ? ["flock", join(root, "build", `.${preset}.lock`)] : [];
  const { code, output } = await run([...lock, "cmake", ...args], limits);
  if (code !== 0) throw new SetupError(`cmake ${args.join(" ")} failed:\n${tail(output, 40)}`);
}

function modifiedAt(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.mtimeMs ?? 0;
}
