import { portableKey } from "../../runtime/values/emitters.ts";
import { hasNoExtraKeys, shallowSizeOf } from "../../runtime/values/object-size.ts";
import type { Callable } from "../classes/callable.ts";
import { OpaqueName, OpaqueValue } from "../classes/opaque.ts";
import { constructorOf, nativeAncestor } from "../classes/unsupported-reasons.ts";
import type { Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { memberStep, type Step } from "../wire/path.ts";
import { defineOwn, setProperty } from "./property.ts";

const step: Step = (index, key) => (index === 1 ? ".constructor" : memberStep(index, key));

/** A class's instance, encoded as the map `{ null: class, ...properties }`. Decoding runs no constructor. */
export const instance: Composite<Record<string, unknown>> = {
  kind: "composite",
  code: c.EXT_INSTANCE,
  prototypes: [],
  isBare: value => hasNoExtraKeys(value, Object.keys(value).length, shallowSizeOf(value)),
  pairs: true,
  step,
  repeatsStrings: true,
  firstKey: 2,
  fieldsToCreate: 2,

  fields(value) {
    const keys = Object.keys(value);
    const fields = new Array<unknown>(2 + 2 * keys.length);
    let count = 0;
    fields[count++] = null;
    fields[count++] = constructorOf(value);
    for (const key of keys) {
      if (portableKey(value, key) === null) continue;
      fields[count++] = key;
      fields[count++] = value[key];
    }
    return count === fields.length ? fields : fields.slice(0, count);
  },

  create(fields) {
    const [mark, type] = fields;
    if (mark !== null) return null;
    if (type instanceof OpaqueName) return new OpaqueValue(c.EXT_INSTANCE, type, [mark, type]) as never;
    const prototype = typeof type === "function" ? (type.prototype as unknown) : undefined;
    if (typeof prototype !== "object" || prototype === null) return null;
    const object = Object.create(prototype) as Record<string, unknown>;
    const native = nativeAncestor(object);
    if (native !== null)
      throw new Error(
        `an object of ${(type as Callable).name} can't be rebuilt from its properties: it is a native ${native}`,
      );
    return object;
  },

  fill(object, fields) {
    for (let i = 2; i < fields.length; i += 2) if (typeof fields[i] !== "string") return false;
    if (object instanceof OpaqueValue) return keepFields(object, fields);
    for (let i = 2; i < fields.length; i += 2) setOwn(object, fields[i] as string, fields[i + 1]);
    return true;
  },
};

/** Defines an own property, bypassing any inherited setter. */
function setOwn(object: Record<string, unknown>, key: string, value: unknown): void {
  if (key in object) defineOwn(object, key, value);
  else setProperty(object, key, value);
}

/** Appends the remaining fields to an OpaqueValue. */
export function keepFields(object: OpaqueValue, fields: readonly unknown[]): boolean {
  const kept = object.parts as unknown[];
  for (let i = kept.length; i < fields.length; i++) kept.push(fields[i]);
  return true;
}
