import { existsSync } from "node:fs";
import { join } from "node:path";
import { InvalidArgumentError, PlatformError } from "../base/errors.ts";
import { PACKAGE_ROOT } from "../base/package-root.ts";
import { bundledMemoryCore } from "../runtime/bundle.ts";

let decided: boolean | undefined;

/**
 * Returns whether stores live in this process's private memory: either there is no native core for this platform, or
 * `PLASMID_BACKEND` is `memory`. The result is cached.
 *
 * @throws InvalidArgumentError if the variable has any other value.
 */
export function isInProcess(): boolean {
  decided ??= decide(process.env.PLASMID_BACKEND, process.platform, process.arch);
  return decided;
}

/** Computes the result of `isInProcess` from the value of PLASMID_BACKEND and the platform. */
export function decide(backend: string | undefined, os: string, arch: string): boolean {
  if (backend !== undefined && backend !== "" && backend !== "memory") {
    throw new InvalidArgumentError(
      `PLASMID_BACKEND is ${JSON.stringify(backend)}`,
      {},
      'Set it to "memory" for in-process stores, or unset it.',
    );
  }
  return backend === "memory" || os !== "linux" || (arch !== "x64" && arch !== "arm64");
}

/**
 * Checks that stores can be shared with other processes, which the feature `what` requires.
 *
 * @throws PlatformError if stores are in-process.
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
 * Returns the path of the WebAssembly core for in-process stores.
 *
 * @throws PlatformError if it is missing.
 */
export function memoryCorePath(): string {
  const path = bundledMemoryCore() ?? join(PACKAGE_ROOT, ...CORE);
  if (existsSync(path)) return path;
  throw new PlatformError(
    `the core for in-process stores is missing: ${path} does not exist`,
    {},
    path.includes("node_modules")
      ? "A package from a git URL lacks it. Install the package from npm, which has it: npm install plasmid-store. Or run npm run build:prebuilds and npm pack in a checkout, and install that tarball."
      : "In a checkout, build it with PLASMID_BACKEND=memory npm run build.",
  );
}
