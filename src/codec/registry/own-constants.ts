// Decides whether a reader gets its own constant in place of the copy in a message.

import { isSameKind, staticOf } from "../automatic/constants.ts";
import { isOneOfSeveral } from "../automatic/enums.ts";
import { loadedValue } from "../automatic/resolve.ts";
import { nativeAncestor } from "../classes/unsupported-reasons.ts";
import type { DecodeContext } from "../context.ts";
import { markForeign } from "../types/custom.ts";
import { deepFreeze, freezeConstant, hasOwnClass } from "./freeze.ts";
import { matchContents } from "./same-contents.ts";

/** Returns this process's own constant for a copy, deeply frozen, or else the copy. */
export function applyConstantHint(copy: object, place: string, decoder: DecodeContext): object {
  const own = place.includes(" ") ? loadedValue(place, decoder.options) : staticOf(copy, place);
  if (!isSameKind(own, copy) || own === copy) return copy;
  const parts = matchContents(copy, own);
  if (parts === null) return copy;
  // A lone constant such as `Cart.EMPTY` may be a default, whose readers expect to fill it.
  const isDefault =
    !Object.isFrozen(own) &&
    parts.values().some(part => hasMutableSlots(part) || (part !== own && !isFixed(part))) &&
    !isOneOfSeveral(own, decoder.options?.automaticNames === true);
  if (isDefault || !freezeConstant(own)) return copy;
  decoder.replace(copy, own);
  return markForeign(own);
}

/** Freezes a constant of which a message has only the name, as far as possible, since there is no copy to return. */
export function namedConstant(own: object): object {
  // It may hold a resource such as a socket, which must keep working.
  if (!freezeConstant(own)) deepFreeze(own, part => part !== own && hasOwnClass(part));
  return markForeign(own);
}

const isFixed = (object: object): boolean => Object.isFrozen(object) || object instanceof RegExp;

/** Whether an object has state besides its properties, like a Map or a Date. */
function hasMutableSlots(object: object): boolean {
  return nativeAncestor(object) !== null && ![Array, Error, RegExp].some(type => object instanceof type);
}
