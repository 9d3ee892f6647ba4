// Finds sentinels: objects of a module that methods recognize by identity, such as the `NIL` node of a tree, or the
// array that the leaves of sorted-btree share until they have values. An instance that holds one would get a copy of it.

import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { ownConstructor } from "../classes/unsupported-reasons.ts";
import { constantOf } from "./constants.ts";
import { sitesOf } from "./exports.ts";
import { escaped, exportAt } from "./members.ts";

export interface Sentinel {
  readonly name: string;
  /** The property of an instance that is compared with it. */
  readonly key: string;
  /** Whether a value could be the sentinel, judging by its declaration. The variable itself is out of reach. */
  resembles(value: unknown): boolean;
}

/** Shorter names are left out, because a minifier gives each to many variables. */
const COMPARED = /\bthis\.([\w$]+) ?[!=]==? ?(?!undefined|null|true|false)([A-Za-z_$][\w$]{2,})(?![\w$.([])/g;

/** Returns the sentinels with which these methods compare a property, except for those that travel as constants. */
export function sentinelsOf(
  type: Callable,
  methods: readonly Callable[],
  usesOuter: (method: Callable, name: string) => boolean,
): Sentinel[] {
  const found = new Map<string, Sentinel>();
  for (const method of methods)
    for (const [, key, name] of Function.prototype.toString.call(method).matchAll(COMPARED)) {
      const resembles = testFor(type, name!);
      if (resembles !== undefined && usesOuter(method, name!))
        found.set(`${key} ${name}`, { name: name!, key: key!, resembles });
    }
  return [...found.values()];
}

function testFor(type: Callable, name: string): Sentinel["resembles"] | undefined {
  const declaration = new RegExp(
    String.raw`\b(?:const|let|var) ${escaped(name)}(?::[^=;\n]{1,80})? ?= ?(?:new ([\w$]+)|\[\])`,
  );
  for (const { module } of sitesOf(type)) {
    const match = declaration.exec(module.text());
    const exported = exportAt(module.state?.exports, name);
    if (match === null || (isObject(exported) && constantOf(exported) !== undefined)) continue;
    const [, className] = match;
    if (className === undefined) return value => Array.isArray(value) && value.every(item => item === undefined);
    return value => isObject(value) && ownConstructor(Object.getPrototypeOf(value) ?? {})?.name === className;
  }
  return undefined;
}
