import { attempt } from "../../base/attempt.ts";
import type { Name } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import type { ReaderOptions } from "../classes/resolver.ts";
import { constantOf } from "./constants.ts";
import { search } from "./load.ts";
import type { Found } from "./lookup.ts";
import { GLOBAL, MAIN_SCRIPT, parseModule, parseName } from "./name.ts";

/**
 * Finds the class, function or static constant of an automatic name, if the options allow such names.
 *
 * @throws if a module can't be imported
 */
export function resolveAutomatic(name: Name, options: ReaderOptions | undefined): Found | undefined {
  if (options?.automaticNames !== true) return undefined;
  const found = search().findOrImport(name, options);
  const value = found?.value;
  return typeof value === "function" || (isObject(value) && constantOf(value)?.key !== undefined) ? found : undefined;
}

/** Returns the value of the automatic name in a hint, if the options allow that and its module is loaded. */
export function loadedValue(text: string, options: ReaderOptions | undefined): unknown {
  const name = options?.automaticNames === true ? parseName(text) : undefined;
  return name && attempt(() => search().findLoaded(name)?.value);
}

const OTHERWISE = 'or decode with { resolve }, or with { unknown: "keep" }';

/** Explains why `resolveAutomatic` has found nothing. */
export function unresolvedReason(name: Name, options: ReaderOptions | undefined): string {
  const { specifier, version } = parseModule(name.module!);
  const what = `the export ${JSON.stringify(name.name)} of ${JSON.stringify(specifier)}`;
  if (options?.automaticNames !== true)
    return `the message names ${what}; ${options?.refusal ?? "if you trust its sender, decode with { automaticNames: true }"}`;
  if (specifier === GLOBAL) return `this runtime has no built-in class ${name.name}; use one that has, ${OTHERWISE}`;
  if (version === MAIN_SCRIPT)
    return `${what} is in the writer's main script, which this process has not loaded; move it to a module that both import, ${OTHERWISE}`;
  const otherVersion = search().versionReason(name);
  if (otherVersion !== undefined) return `${what} ${otherVersion}, ${OTHERWISE}`;
  return `${what} is not loaded; ${search().importAdvice(specifier)}, ${OTHERWISE}`;
}
