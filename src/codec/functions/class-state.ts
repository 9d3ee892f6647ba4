import { isPlainObject } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { wyhash } from "../../runtime/values/hash.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
import { nameOf } from "../classes/names.ts";
import { BuiltinValue, builtinName } from "./builtin.ts";
import { isShared } from "./capture.ts";
import { classId, familyOf } from "./class-copies.ts";
import { captured, Environment } from "./environment.ts";
import { variablesOf } from "./environment-type.ts";
import { membersOf, parentOf } from "./members.ts";
import { restoredSource } from "./restore-names.ts";
import { Imported } from "./runtime.ts";
import { isEncodedByName } from "./unsupported-code.ts";

/** The state of a class that reaches objects or shared variables, which the rest of its message may refer to. */
export const UNIQUE = 1;
const MAX_PARTS = 10_000;

/** Whether a class reads #private members of other instances. That throws if they belong to another copy of it. */
export function needsOneCopy(type: Function): boolean {
  const parent = parentOf(type);
  if (/(?<!\bthis)\.#|#[\w$]+ in\b/.test(Function.prototype.toString.call(type))) return true;
  return typeof parent === "function" && needsOneCopy(parent);
}

/** Hashes what a class has besides its source: 0 if nothing, an odd number if messages must not share its data. */
export function stateOf(type: Function): number {
  const isDeep = needsOneCopy(type);
  const numbers = new Map<object, number>([[type, 0]]);
  const parts: unknown[] = [];
  let hasData = false;
  for (const holder of numbers.keys()) {
    const environment = typeof holder === "function" ? captured(holder) : null;
    const mayBeShared =
      typeof holder !== "function" || (environment && (environment.outer || isShared.get(environment.captures)));
    if ((mayBeShared && !isDeep) || parts.length > MAX_PARTS) return UNIQUE;
    for (const [key, value] of entriesOf(holder)) {
      if (value instanceof Imported || value instanceof BuiltinValue) parts.push(key, value.name);
      else if (typeof value === "function") {
        const name = nameOf(value as Callable) ?? (isEncodedByName(value) ? builtinName(value) : null);
        const code = name ?? (restoredSource(value).isClass ? classId(value) : restoredSource(value).text);
        parts.push(key, code, name ?? numbers.getOrInsert(value, numbers.size));
      } else if (isObject(value)) parts.push(key, numbers.getOrInsert(value, numbers.size));
      else {
        parts.push(key, typeof value, String(value), Object.is(value, -0));
        hasData ||= !key.endsWith(" name");
      }
    }
  }
  return parts.length === 0 ? 0 : Number(wyhash(JSON.stringify(parts)) >> 20n) * 2 + Number(hasData && !isDeep);
}

/** Lists the contents of an object. Throws if it may have others, so that it must not be taken for unchanged. */
function entriesOf(holder: object): [string, unknown][] {
  if (holder instanceof Environment) return [...variablesOf(holder), ...(holder.outer ? entriesOf(holder.outer) : [])];
  if (holder instanceof Map || holder instanceof Set) return [["Map", [...holder.entries()]]];
  if (holder instanceof RegExp) return [[String(holder), holder.lastIndex]];
  if (Array.isArray(holder) || isPlainObject(holder)) return [["", Array.isArray(holder)], ...Object.entries(holder)];
  if (typeof holder !== "function") throw new TypeError("its state is unknown");
  const environment = captured(holder);
  const entries = environment === null ? [] : entriesOf(environment);
  const members = membersOf(holder);
  for (let i = 0; i < members.length; i += 3) entries.push([`${members[i]} ${String(members[i + 1])}`, members[i + 2]]);
  return parentOf(holder) === null ? entries : [...entries, ["", parentOf(holder)]];
}

/** Returns the class with this id, if it can stand for a copy in that state. */
export function reusableClass(id: string, state: number): Function | undefined {
  const family = familyOf(id);
  const known = family?.known.deref();
  if (family === undefined || known === undefined) return undefined;
  // The `instanceof` of a frozen original cannot be made to accept copies.
  if (family.isOwn && !Object.isExtensible(known)) return known;
  const mayReuse = family.isOwn ? state !== UNIQUE : state % 2 === 0;
  return mayReuse && attempt(() => stateOf(known)) === state ? known : undefined;
}
