import { existsSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError, PlatformError } from "../base/errors.ts";

let decided: boolean | undefined;

/**
 * Returns whether the stores of this process live in its own memory. That is so if there is no core for its system, or if `PLASMID_BACKEND`
 * is `memory`. The first call decides.
 *
 * @throws InvalidArgumentError if the variable has another value.
 */
export function isInProcess(): boolean {
  decided ??= decide(process.env.PLASMID_BACKEND, process.platform, process.arch);
  return decided;
}

/** As `isInProcess`, for a value of the variable and a system. */
export function decide(asked: string | undefined, system: string, processor: string): boolean {
  if (asked !== undefined && asked !== "" && asked !== "memory") {
    throw new InvalidArgumentError(
      `PLASMID_BACKEND is ${JSON.stringify(asked)}`,
      {},
      'Set it to "memory" for stores within one process, or leave it out.',
    );
  }
  return asked === "memory" || system !== "linux" || (processor !== "x64" && processor !== "arm64");
}

/**
 * Returns if other processes can open the stores of this one.
 *
 * @throws PlatformError otherwise: `what` cannot work.
 */
export function checkShared(what: string): void {
  if (!isInProcess()) return;
  throw new PlatformError(
    `${what} needs stores in shared memory, and the stores of this process live in its own memory`,
    {},
    "Run it on Linux, or in a Linux container, and without PLASMID_BACKEND.",
  );
}

const CORE = ["prebuilds", "memory", "plasmid.wasm"];

/**
 * The path of the core for such stores.
 *
 * @throws PlatformError if it is missing.
 */
export function memoryCorePath(): string {
  const path = bundledCore() ?? join(import.meta.dir, "..", "..", ...CORE);
  if (existsSync(path)) return path;
  throw new PlatformError(
    `the core for stores within one process is missing: there is no ${path}`,
    {},
    path.includes("node_modules")
      ? "A package from a git URL lacks it. Install the package from npm, which has it: bun add plasmid-store. Or run bun run build:prebuilds and bun pm pack in a checkout, and install that tarball."
      : "In a checkout, build it with PLASMID_BACKEND=memory bun run build.",
  );
}

// A bundler copies the file, and replaces the call by its new path. Only inside of `try` may the file be missing when it does.
function bundledCore(): string | undefined {
  try {
    // bun-ignore TS100150: an installation from a git URL does not have it.
    return require.resolve(require("../../prebuilds/memory/plasmid.wasm") as string);
  } catch {
    return undefined;
  }
}
