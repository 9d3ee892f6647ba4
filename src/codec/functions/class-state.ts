import { attempt } from "../../base/attempt.ts";
import { wyhash } from "../../runtime/values/hash.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { nameOf } from "../classes/names.ts";
import { BuiltinValue, builtinName } from "./builtin.ts";
import { isShared } from "./capture.ts";
import { classId, familyOf } from "./class-copies.ts";
import { captured } from "./environment.ts";
import { variablesOf } from "./environment-type.ts";
import { membersOf, parentOf } from "./members.ts";
import { restoredSource } from "./restore-names.ts";
import { Imported } from "./runtime.ts";
import { isEncodedByName } from "./unsupported-code.ts";

/** The state of a class that reaches objects or shared variables, which the rest of its message may refer to. */
export const UNIQUE = 1;
const MAX_FUNCTIONS = 100;

/** Hashes what a class has besides its source: 0 if nothing, an even number if only code, and odd if also data. */
export function stateOf(type: Function): number {
  const functions = new Set([type]);
  const parts: unknown[] = [];
  let hasData = false;
  for (const fn of functions) {
    const environment = captured(fn);
    if ((environment && (environment.outer || isShared.get(environment.captures))) || functions.size > MAX_FUNCTIONS)
      return UNIQUE;
    const entries = environment === null ? [] : variablesOf(environment);
    const members = membersOf(fn);
    for (let i = 0; i < members.length; i += 3)
      entries.push([`${members[i]} ${String(members[i + 1])}`, members[i + 2]]);
    if (parentOf(fn) !== null) entries.push(["", parentOf(fn)]);
    for (const [key, value] of entries) {
      if (value instanceof Imported || value instanceof BuiltinValue) parts.push(key, value.name);
      else if (typeof value === "function") {
        const name = nameOf(value as Callable) ?? (isEncodedByName(value) ? builtinName(value) : null);
        const code = name ?? (restoredSource(value).isClass ? classId(value) : restoredSource(value).text);
        parts.push(key, code, name ?? [...functions.add(value)].indexOf(value));
      } else if (isObject(value)) return UNIQUE;
      else {
        parts.push(key, typeof value, String(value), Object.is(value, -0));
        hasData ||= !key.endsWith(" name");
      }
    }
  }
  return parts.length === 0 ? 0 : Number(wyhash(JSON.stringify(parts)) >> 20n) * 2 + Number(hasData);
}

/** Returns the class with this id, if it can stand for a copy in that state. Messages never share the data of a copy. */
export function reusableClass(id: string, state: number): Function | undefined {
  const family = familyOf(id);
  const known = family?.known.deref();
  if (family === undefined || known === undefined) return undefined;
  // The `instanceof` of a frozen original cannot be made to accept copies.
  if (family.isOwn && !Object.isExtensible(known)) return known;
  const mayReuse = family.isOwn ? state !== UNIQUE : state % 2 === 0;
  return mayReuse && attempt(() => stateOf(known)) === state ? known : undefined;
}
