/** Facts about this process, its clocks and its module loader. */

import { engines } from "../../../package.json" with { type: "json" };

/** Older versions retain dead views, and misread the modules of the capture preload. */
export const OLDEST_BUN: string = engines.bun.replace(">=", "");

/** Why a runtime cannot do something, and what to do about it. */
export interface Obstacle {
  readonly what: string;
  readonly advice: string;
}

/** Returns what prevents this runtime from loading the native core, if anything. */
export function nativeCoreObstacle(version: string = Bun.version): Obstacle | undefined {
  if (Bun.semver.order(version, OLDEST_BUN) >= 0) return undefined;
  return {
    what: `plasmid-store needs Bun ${OLDEST_BUN} or newer, but this is Bun ${version}`,
    advice: "Update it with bun upgrade, or with npm install --global --allow-scripts=bun --ignore-scripts=false bun.",
  };
}

export function isMainThread(): boolean {
  return Bun.isMainThread;
}

/** Whether this process is a compiled executable. */
export const isExecutable: boolean = Bun.isStandaloneExecutable;

/** Whether this process is a single executable application of Node.js. */
export function isNodeExecutable(): boolean {
  return false;
}

/** The path of the script that this process was started with. */
export function mainFile(): string {
  return Bun.main;
}

/** Selects among the builds of a package. */
export type Loader = "import" | "require";

/** The flags of the runtime itself, separated by spaces. */
export function runtimeFlags(): string {
  return process.execArgv.join(" ");
}

/** Resolves a module specifier from a directory. @throws if there is no such module */
export function resolveFrom(specifier: string, directory: string, loader?: Loader): string {
  if (loader !== "require") return Bun.resolveSync(specifier, directory);
  // bun-ignore TS100096: it only resolves paths on disk.
  return process.getBuiltinModule("node:module").createRequire(`${directory}/`).resolve(specifier);
}

export function importFile(path: string): Promise<unknown> {
  // bun-ignore TS100064: only the call knows the module.
  return import(path);
}

/** What to do if `importFile` may have failed for lack of a compiler. Bun has its own. */
export function loaderAdvice(_error: unknown): string | undefined {
  return undefined;
}

export function sleepSync(ms: number): void {
  Bun.sleepSync(ms);
}

/** Monotonic milliseconds, from a clock that libraries of fake timers don't replace. */
export function uptimeMs(): number {
  return Bun.nanoseconds() / 1e6;
}

/** Returns the real Unix time in milliseconds, even under fake timers. */
export function unixMs(): number {
  // Fake timers don't affect the timestamp in a version 7 UUID.
  return Bun.randomUUIDv7("buffer").readUIntBE(0, 6);
}

/** Whether the runtime's listener for warnings writes to `process.stderr` instead of the console. */
export const warningsBypassConsole: boolean = true;
