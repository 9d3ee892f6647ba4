// The names that a decoder with `unknown: "keep"` leaves on objects, for tools that show them without their classes.

import { parseName, shortName } from "../automatic/name.ts";
import { OpaqueName, OpaqueValue } from "../classes/opaque.ts";
import { OPAQUE_CLASS } from "../registry/extras.ts";
import { CLASS_HINT, isHintKey } from "../registry/hints.ts";

const ownValue = (object: object, key: PropertyKey): unknown => Object.getOwnPropertyDescriptor(object, key)?.value;

/** Returns the name of the class that an object had in its writer, if this process lacks that class. */
export function keptClassOf(object: object): string | undefined {
  if (object instanceof OpaqueValue) return shortName(object.class);
  const subclass = ownValue(object, OPAQUE_CLASS);
  if (subclass instanceof OpaqueName) return shortName(subclass);
  const hint = ownValue(object, CLASS_HINT);
  const name = typeof hint === "string" ? parseName(hint) : undefined;
  return name && shortName(name);
}

/** Returns the names of an object's own properties, including those that are not enumerable, but no hints. */
export function keysWithoutHints(object: object): string[] {
  return Object.getOwnPropertyNames(object).filter(key => !isHintKey(key));
}
