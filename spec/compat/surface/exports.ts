import { readFileSync } from "node:fs";
import { join } from "node:path";

const BUILT_IN: readonly unknown[] = [Object.prototype, Error.prototype, Function.prototype, Error];
const OF_EVERY_FUNCTION = ["length", "name", "prototype", "arguments", "caller"];

/** The subpaths of a package, such as "." and "./codec", with their files for one export condition. */
export function subpathsOf(checkout: string, condition: "bun" | "types"): [subpath: string, file: string][] {
  const { exports } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8")) as {
    exports: Record<string, string | Record<string, string>>;
  };
  return Object.entries(exports)
    .filter(([subpath, target]) => subpath !== "./package.json" && (typeof target === "string" || condition in target))
    .map(([subpath, target]) => [subpath, join(checkout, typeof target === "string" ? target : target[condition]!)]);
}

/** What exists at run time: `./sync`, `./sync Lock`, `./sync Lock.acquire`, `./sync Lock#release`. */
export async function exportsOf(checkout: string): Promise<string[]> {
  const facts: string[] = [];
  for (const [subpath, file] of subpathsOf(checkout, "bun")) {
    facts.push(subpath);
    // The preload exports nothing, and importing it would rewrite the modules of this process.
    if (subpath === "./capture") continue;
    for (const [name, value] of Object.entries((await import(file)) as object)) {
      const isClass = typeof value === "function" && /^class\b/.test(Function.prototype.toString.call(value));
      facts.push(`${subpath} ${name}`);
      if (!isClass) continue;
      for (const key of keysOf(value)) if (!OF_EVERY_FUNCTION.includes(key)) facts.push(`${subpath} ${name}.${key}`);
      for (const key of keysOf(value.prototype)) if (key !== "constructor") facts.push(`${subpath} ${name}#${key}`);
    }
  }
  return facts;
}

/** Members of a class or prototype and of its ancestors, up to the built-in ones. */
function keysOf(start: object): string[] {
  const keys: string[] = [];
  for (let at: object | null = start; at !== null && !BUILT_IN.includes(at); at = Object.getPrototypeOf(at)) {
    for (const key of Reflect.ownKeys(at)) keys.push(typeof key === "symbol" ? `[${key.description}]` : key);
  }
  return keys;
}
