/**
 * A bundle or a compiled executable has no worker script beside it, and its tasks register with its own copy of this
 * package. Its workers therefore run the bundle itself: see worker/replay.ts.
 */

import { closeSync, openSync, readSync, statSync } from "node:fs";
import { timeouts } from "../../base/timeouts.ts";
import { hasOwnMeta, isBundled } from "../../runtime/bundle.ts";
import { isExecutable, mainFile } from "../../runtime/process/process.ts";
import { BUNDLE_START_FACTOR, MAX_BUNDLE_START_TIMEOUT_MS } from "../timeouts.ts";

/** JavaScript that `bun build` wrote, or an executable that contains it. */
export interface Bundle {
  readonly file: string;
  readonly kind: "bundle" | "executable";
}

/** The directory in which an executable sees its modules. */
export const EMBEDDED_ROOT = "/$bunfs/";

/** What an application must do for its workers to start. */
export const BUNDLE_RULE =
  "The workers of a bundled or compiled program run its top-level code up to Pool.open or Pool.connect. Import its tasks first, then await the pool in the main thread, and only then start anything else.";

/** The likely cause of EADDRINUSE in a worker. */
export const SERVER_IN_WORKER =
  "Workers import the file that defines a task, so that file must not start your server. Define tasks in a module of their own, and keep a bundler from merging the two: with esbuild, add it as an entry point and pass --splitting; with Nitro and Nuxt, move it to a package in node_modules.";

let workerFile = import.meta.path;

/** Sets which chunk of a split bundle contains the worker's startup code. This module may be in a different chunk. */
export function setWorkerFile(file: string): void {
  workerFile = file;
}

/** The bundle that this module is part of, if any. */
export function ownBundle(): Bundle | undefined {
  if (isExecutable) return { file: ownExecutable(), kind: "executable" };
  if (!isBundled) return undefined;
  // In a CommonJS bundle, `import.meta.path` is still the path of the source file.
  return { file: hasOwnMeta ? mainFile() : workerFile, kind: "bundle" };
}

/** If a deployment has replaced the executable, its workers must still run the code of this process. */
function ownExecutable(): string {
  const running = "/proc/self/exe";
  const isInPlace = statSync(process.execPath, { throwIfNoEntry: false })?.ino === statSync(running).ino;
  return isInPlace ? process.execPath : running;
}

/** Describes the bundle at this path. Returns undefined for a directory. */
export function bundleAt(file: string): Bundle | undefined {
  if (!statSync(file).isFile()) return undefined;
  const magic = Buffer.alloc(4);
  const descriptor = openSync(file, "r");
  try {
    readSync(descriptor, magic);
  } finally {
    closeSync(descriptor);
  }
  return { file, kind: magic.toString("latin1") === "\x7fELF" ? "executable" : "bundle" };
}

let startTimeoutMs: number | undefined;

/** How long a bundle's worker may take to start. It repeats what this process did before its first worker. */
export function bundleStartTimeoutMs(): number {
  startTimeoutMs ??= timeouts.bundleStartMs + BUNDLE_START_FACTOR * process.uptime() * 1000;
  return Math.min(startTimeoutMs, MAX_BUNDLE_START_TIMEOUT_MS);
}
