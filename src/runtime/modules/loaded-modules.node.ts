// Node.js has no API for the ES modules that are loaded. Requiring them by path would run some too early, and fails for
// all that depend on top-level await. So this reads the loader's own table, which the inspector can reach.

import type { Runtime } from "node:inspector";
import { createRequire, findPackageJSON } from "node:module";
import { isAbsolute } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import type { Loader } from "../process/process.ts";
import type { ModuleState } from "./loaded-modules.ts";

const { cache } = createRequire(import.meta.path);

/** The values of `v8::Module::Status`. */
const EVALUATING = 3;
const EVALUATED = 4;

interface ModuleJob {
  readonly module?: { getStatus(): number; getNamespace(): object };
}

/** By URL, then by module type. The loader's subclass overrides the methods, and may not inherit from this realm's Map. */
type Jobs = Map<string, { readonly javascript?: ModuleJob }>;

const { get, keys } = Map.prototype;

const HAND_OVER = "plasmid.loadCache";
const SLOT = `process[Symbol.for("${HAND_OVER}")]`;

let obstacle: unknown;
const jobs: Jobs = findJobs();

/**
 * Any function of an internal module leads to the loader, unless a package has replaced it. OpenTelemetry and Sentry
 * replace `getBuiltinModule`, to see what is loaded.
 */
function findJobs(): Jobs {
  for (const internal of [findPackageJSON, process.getBuiltinModule]) {
    try {
      const found = jobsThrough(internal);
      obstacle = undefined;
      return found;
    } catch (error) {
      obstacle = error;
    }
  }
  return new Map();
}

function jobsThrough(internal: unknown): Jobs {
  const key = Symbol.for(HAND_OVER);
  const session = new (process.getBuiltinModule("node:inspector").Session)();
  session.connect();
  try {
    Reflect.set(process, key, internal);
    handOver(session);
    const found = Reflect.get(process, key) as Jobs;
    keys.call(found);
    return found;
  } finally {
    Reflect.deleteProperty(process, key);
    session.disconnect();
  }
}

/** Replaces the function in `SLOT` with the loader's table, which the `require` in its scope can reach. */
function handOver(session: import("node:inspector").Session): void {
  // A session in the same thread replies before `post` returns.
  const post = <T>(method: string, params: object): T => {
    let reply: [Error | null, object | undefined] = [new Error("the inspector did not reply"), undefined];
    session.post(method, params, (error, result) => {
      reply = [error, result];
    });
    if (reply[0] !== null) throw reply[0];
    return reply[1] as T;
  };
  const member = (objectId: string | undefined, name: string) => {
    const found = post<Runtime.GetPropertiesReturnType>("Runtime.getProperties", { objectId, ownProperties: true });
    return [...found.result, ...(found.internalProperties ?? [])].find(each => each.name === name)?.value?.objectId;
  };
  const start = post<Runtime.EvaluateReturnType>("Runtime.evaluate", { expression: SLOT });
  post("Runtime.callFunctionOn", {
    objectId: ["[[Scopes]]", "0", "require"].reduce(member, start.result.objectId),
    functionDeclaration: `function () {
      ${SLOT} = this("internal/modules/esm/loader").getOrInitializeCascadedLoader().loadCache;
    }`,
  });
}

export const HIDES_RUNNING_MODULES: boolean = false;

export function listingFailure(): string | undefined {
  if (obstacle === undefined) return undefined;
  const advice = process.permission === undefined ? "" : " (pass --allow-inspector)";
  return `ES modules are found through node:inspector, which failed${advice}: ${(obstacle as Error).message}`;
}

export function loadedModules(): string[] {
  return [...(keys.call(jobs) as Iterable<string>), ...Object.keys(cache)];
}

export function fileOf(key: string): string | undefined {
  if (key.startsWith("file:")) return fileURLToPath(key);
  return isAbsolute(key) ? key : undefined;
}

export function keyOf(file: string, loader: Loader): string {
  return loader === "import" ? pathToFileURL(file).href : file;
}

export function stateOf(key: string): ModuleState | undefined {
  if (!key.startsWith("file:")) {
    const module = cache[key];
    return module && { exports: module.exports, isComplete: module.loaded };
  }
  const module = (get.call(jobs, key) as ReturnType<Jobs["get"]>)?.javascript?.module;
  const status = module?.getStatus();
  if (status !== EVALUATING && status !== EVALUATED) return undefined;
  const exports = module!.getNamespace();
  // The wrapper of a CommonJS module ignores `exports.default`, so use the module itself.
  const wrapped = "module.exports" in exports ? stateOf(fileURLToPath(key)) : undefined;
  return wrapped ?? { exports, isComplete: status === EVALUATED };
}

export function currentExports(key: string): unknown {
  return stateOf(key)?.exports;
}
