import { isNative } from "../../runtime/values/is-native.ts";
import type { Callable } from "../classes/callable.ts";
import { nameOf } from "../classes/names.ts";
import { constructorOf } from "../classes/unsupported-reasons.ts";
import type { DecodeContext } from "../context.ts";
import { captured } from "./environment.ts";
import { functionType, traitsOf } from "./function-type.ts";
import { restoredSource } from "./restore-names.ts";
import { preparedText, type Source } from "./source.ts";
import { unsupportedCode } from "./unsupported-code.ts";

/** A getter or setter in a message: a function, its source text and traits, or null if the property lacks it. */
type Part = Function | readonly [text: string, traits: number] | null;
export type Accessor = readonly [key: string | symbol, get: Part, set: Part];

/**
 * Returns the own accessors of an object that can be sent. The others are stored as their values, which become `stale`
 * if the object has methods. An object without methods must stay readable without the `code` option, so its accessors
 * are sent as strings, and can't capture variables.
 */
export function accessorsOf(object: object, maySend: boolean): { sent: Accessor[]; stale: (string | symbol)[] } {
  const properties = Reflect.ownKeys(object).map(key => ({ ...Object.getOwnPropertyDescriptor(object, key), key }));
  const methods = [constructorOf(object), ...properties.map(({ value }) => value)].filter(
    member => typeof member === "function" && !isNative(member),
  );
  const hasCode = methods.some(method => nameOf(method as Callable) === undefined);
  const sent: Accessor[] = [];
  const stale: (string | symbol)[] = [];
  for (const { key, get, set } of properties) {
    if ([get, set].every(fn => fn === undefined || isNative(fn))) continue;
    const [getter, setter] = [get, set].map(fn => (fn === undefined ? null : partOf(fn, hasCode)));
    if (maySend && getter !== undefined && setter !== undefined) sent.push([key, getter, setter]);
    else if (methods.length > 0) stale.push(key);
  }
  return { sent, stale };
}

/** Records share their accessors' text, so that a message has it once, and a decoder evaluates it once. */
const textParts = new WeakMap<Source, Part>();
const builtParts = new WeakMap<object, object>();

function partOf(fn: Function, hasCode: boolean): Part | undefined {
  const source = restoredSource(fn);
  const environment = captured(fn);
  if (environment === null && textParts.has(source)) return textParts.get(source);
  // The operand of `typeof` does not count as a free variable, but may be one.
  if (isNative(fn) || (fn.length === 0 && !environment && /\btypeof (?!this\b)/.test(source.text))) return undefined;
  const globals = source.free.filter(name => environment?.find(name) == null);
  const captures = globals.length < source.free.length || source.usesThis || source.text.includes("typeof");
  // A name such as `self` or `performance` may be a variable that hides the global, and then only the value is right.
  if (
    !globals.every(name =>
      /^(?:[A-Z]|(?:undefined|globalThis|console|parseInt|parseFloat|isNaN|\$plasmidExported)$)/.test(name),
    )
  )
    return undefined;
  if (unsupportedCode(fn) !== null) return undefined;
  // A module's exports are sent only inside a function, so their reader has the `code` option.
  if (environment !== null && captures) return hasCode || environment.find("$plasmidExport") ? fn : undefined;
  return textParts.getOrInsert(source, [preparedText(source, String), traitsOf(fn)]);
}

/** Replaces a decoded object's properties with accessors, and returns their keys. Throws if the list is malformed. */
export function defineAccessors(object: object, accessors: readonly Accessor[], decoder: DecodeContext): unknown[] {
  const defined: unknown[] = [];
  for (const [key, ...parts] of accessors) {
    const [get, set] = parts.map(part =>
      Array.isArray(part)
        ? builtParts.getOrInsertComputed(part, () =>
            decoder.create(functionType, [part[0], part[1], null, null], -1, decoder.p),
          )
        : (part ?? undefined),
    );
    // A decoder that only converts messages returns placeholders.
    if (typeof (get ?? set) !== "function") break;
    Object.defineProperty(object, key, { get, set, configurable: true } as PropertyDescriptor);
    defined.push(key);
  }
  return defined;
}
