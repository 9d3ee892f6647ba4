// Finds sentinels such as the `NIL` node of a tree: objects of a module that methods recognize by identity. An instance
// that holds one gets a copy of it, which they no longer recognize.

import { isNative } from "../../runtime/values/is-native.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { constantOf } from "./constants.ts";
import { sitesOf } from "./exports.ts";
import { escaped, exportAt } from "./members.ts";
import type { LoadedModule } from "./modules.ts";

/** Shorter names are left out, because a minifier gives each to many variables. */
const COMPARED = /[!=]= ?([A-Za-z_$][\w$]{2,})(?![\w$.([])/g;
const NOT_SENTINELS = /^(?:undefined|null|true|false|this|void|typeof|Infinity|NaN)$/;

/** Returns the name of a sentinel that one of the methods compares with, unless it travels as a constant. */
export function sentinelOf(
  type: Callable,
  methods: readonly Callable[],
  usesOuter: (method: Callable, name: string) => boolean,
): string | undefined {
  const uses = methods.flatMap(method =>
    [...Function.prototype.toString.call(method).matchAll(COMPARED)]
      .map(([, name]) => ({ method, name: name! }))
      .filter(({ name }) => !NOT_SENTINELS.test(name)),
  );
  if (uses.length === 0) return undefined;
  const modules = new Set<LoadedModule>();
  for (let at: unknown = type; typeof at === "function" && !isNative(at as Callable); at = Object.getPrototypeOf(at))
    for (const { module } of sitesOf(at)) modules.add(module);
  const names = [...new Set(uses.map(({ name }) => escaped(name)))].join("|");
  const declared = new RegExp(
    String.raw`\b(?:const|let|var) (${names})(?::[^=;\n]{1,80})? ?= ?(?:new |[[{]|Object\.(?:freeze|create)\()`,
    "g",
  );
  for (const module of modules)
    for (const [, name] of module.text().matchAll(declared)) {
      const exported = exportAt(module.state?.exports, name!);
      if (isObject(exported) && constantOf(exported) !== undefined) continue;
      if (uses.some(use => use.name === name && usesOuter(use.method, name))) return name;
    }
  return undefined;
}
