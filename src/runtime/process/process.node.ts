import { createRequire, findPackageJSON } from "node:module";
import { performance } from "node:perf_hooks";
import type { Loader, Obstacle } from "./process.ts";

export function nativeCoreObstacle(): Obstacle | undefined {
  if (process.versions.electron !== undefined) {
    return {
      what: "plasmid-store cannot run in Electron, which forbids buffers in shared memory",
      advice: "Use it in a separate Node.js or Bun process.",
    };
  }
  if (!areAddonsDisabled()) return undefined;
  return {
    what: "the core of plasmid-store is a native addon, and this process may not load addons",
    advice:
      "Remove --no-addons. With --permission, add --allow-addons --allow-fs-read=/dev/shm --allow-fs-write=/dev/shm.",
  };
}

/** Probes `dlopen` without arguments, which works because it checks whether addons are allowed before its arguments. */
function areAddonsDisabled(): boolean {
  try {
    (process.dlopen as () => void)();
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "ERR_DLOPEN_DISABLED";
  }
  return false;
}

/** Loads node:worker_threads on demand, because it pulls in the stream modules, which most applications don't need. */
export function isMainThread(): boolean {
  return process.getBuiltinModule("node:worker_threads").isMainThread;
}

export const isExecutable: boolean = false;

export function isNodeExecutable(): boolean {
  // Deno lacks the module.
  return (process.getBuiltinModule("node:sea") as { isSea(): boolean } | undefined)?.isSea() === true;
}

export function mainFile(): string {
  return process.argv[1] ?? "";
}

export function runtimeFlags(): string {
  return [process.env.NODE_OPTIONS, ...process.execArgv].join(" ");
}

/** Without `loader`, resolves a dual package to its ES module build, unless the CommonJS build has been required. */
export function resolveFrom(specifier: string, directory: string, loader?: Loader): string {
  const { cache, resolve } = createRequire(`${directory}/`);
  const attempt = (options?: object) => {
    try {
      return resolve(specifier, options);
    } catch {
      return undefined;
    }
  };
  if (loader === "require") return resolve(specifier);
  const required = loader === undefined ? attempt() : undefined;
  if (required !== undefined && required in cache) return required;
  return attempt({ conditions: new Set(["node", "import", "module-sync"]) }) ?? resolve(specifier);
}

export async function importFile(path: string): Promise<unknown> {
  // In a URL, `#`, `?` and `%` are special.
  const url = process.getBuiltinModule("node:url").pathToFileURL(path);
  const load = createRequire(url);
  // Compilers such as ts-node/register hook only `require`.
  const isHooked = Object.hasOwn(load.extensions, /\.(c?ts|[jt]sx)$/.exec(path)?.[0] ?? "");
  // Outside of a package, this may return the path that it was given.
  const manifest = isHooked ? findPackageJSON(url) : undefined;
  const isModule = manifest?.endsWith("package.json") && load(manifest).type === "module";
  return isHooked && !isModule ? load(path) : await import(url.href);
}

/** Errors of code that was written for a compiler, other than syntax errors. */
const UNCOMPILED = /MODULE_NOT_FOUND|ERR_UNKNOWN_FILE_EXTENSION|ERR_UNSUPPORTED_|is not defined in ES module scope/;

export function loaderAdvice(error: unknown): string | undefined {
  const { name, code, message } = Object(error) as NodeJS.ErrnoException;
  if (name !== "SyntaxError" && !UNCOMPILED.test(`${code} ${message}`)) return undefined;
  return 'If a tool such as ts-jest compiles this module, workers need a loader of their own: install tsx, and add "--import tsx" to NODE_OPTIONS';
}

const neverNotified = new Int32Array(new SharedArrayBuffer(4));

export function sleepSync(ms: number): void {
  Atomics.wait(neverNotified, 0, 0, ms);
}

// Deno does not export the class.
const { now } = Object.getPrototypeOf(performance) as typeof performance;

export function uptimeMs(): number {
  return now.call(performance);
}

export function unixMs(): number {
  return Math.floor(performance.timeOrigin + uptimeMs());
}

export const warningsBypassConsole: boolean = false;
