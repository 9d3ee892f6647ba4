// Decides whether a reader gets its own constant in place of the copy in a message.

import { warnOnce } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { addCopy, isSameKind, staticOf } from "../automatic/constants.ts";
import { isOneOfSeveral } from "../automatic/enums.ts";
import { keysOf, memberOf } from "../automatic/members.ts";
import { loadedValue } from "../automatic/resolve.ts";
import { isForUpdate } from "../automatic/updating.ts";
import { constructorOf, nativeAncestor } from "../classes/unsupported-reasons.ts";
import type { DecodeContext } from "../context.ts";
import { markForeign } from "../types/custom.ts";
import { matchContents, snapshotOf } from "./same-contents.ts";

/** Returns this process's own constant for a copy, or else the copy. */
export function applyConstantHint(copy: object, place: string, decoder: DecodeContext): object {
  const own = place.includes(" ") ? loadedValue(place, decoder.options) : staticOf(copy, place);
  if (!isSameKind(own, copy) || own === copy) return copy;
  const parts = matchContents(copy, own);
  if (parts === null) {
    // Other static properties are often variables.
    if (!/^[A-Z]/.test(place)) return copy;
    const warning = `The constant ${shownName(own, place)} differs from what was written, or has hidden state, so the reader gets a copy, which is not identical to its own. Don't modify it, or compare its properties instead.`;
    warnOnce(warning, undefined, "PLASMID_LOSSY_VALUE");
    return copy;
  }
  const isUpdated = isForUpdate(decoder.isForEntries);
  // A lone constant such as `Cart.EMPTY` may be a default. A change to it would reach every value that has it.
  if (!Object.isFrozen(own) && !isOneOfSeveral(own, decoder.options?.automaticNames === true)) {
    if (isUpdated) addCopy(copy, own);
    if (isUpdated || parts.values().some(part => hasMutableSlots(part) || (part !== own && !isFixed(part)))) {
      warnOfDefault(copy, own, place);
      return copy;
    }
  }
  if (isUpdated) watchForChange(own, parts, place);
  discardCopies(parts);
  decoder.replace(copy, own);
  return markForeign(own);
}

function shownName(constant: object, place: string): string {
  return place.includes(" ") ? place.split(" ")[0]! : `${constructorOf(constant)?.name}.${place}`;
}

const isFixed = (object: object): boolean => Object.isFrozen(object) || object instanceof RegExp;

/** Whether an object has state besides its properties, like a Map or a Date. */
function hasMutableSlots(object: object): boolean {
  return nativeAncestor(object) !== null && ![Array, Error, RegExp].some(type => object instanceof type);
}

const watched = new WeakSet<object>();

// `Object.freeze` is shallow, and a class may have several defaults, so an update can still modify a constant.
function watchForChange(own: object, parts: ReadonlyMap<object, object>, place: string): void {
  if (watched.has(own)) return;
  watched.add(own);
  const hasChanged = snapshotOf([...parts.values()]);
  queueMicrotask(() => {
    watched.delete(own);
    if (!attempt(hasChanged)) return;
    const warning = `The constant ${shownName(own, place)} was modified after an update had read it, which affects every value that has it. Freezing it does not protect the objects that it holds, so modify only deep copies, or store a new instance instead.`;
    warnOnce(warning, undefined, "PLASMID_LOSSY_VALUE");
  });
}

/** The first copy of each constant that may be a default, or null once that has caused the warning. */
const firstCopies = new WeakMap<object, object | null>();

// Deferred, because the copy may turn out to be part of a constant or class that the reader's own replaces.
function warnOfDefault(copy: object, own: object, place: string): void {
  if (firstCopies.has(own)) return;
  firstCopies.set(own, copy);
  queueMicrotask(() => {
    if (firstCopies.get(own) !== copy) return;
    firstCopies.set(own, null);
    const warning = `The constant ${shownName(own, place)} is not frozen, and its class has no other, so it may be a default that the program changes. The reader gets a copy, which is not identical to it. If it is a default, store a copy of it instead. If nothing in it ever changes, call Object.freeze on it and on every object in it, to keep its identity. Freezing is shallow: all reads of a frozen constant share its arrays, Maps and other objects.`;
    warnOnce(warning, undefined, "PLASMID_LOSSY_VALUE");
  });
}

/** Withdraws the warnings about decoded objects that the reader won't get. */
export function discardCopies(parts: ReadonlyMap<object, object>): void {
  for (const [copy, own] of parts) if (firstCopies.get(own) === copy) firstCopies.delete(own);
}

/** Withdraws the warnings about the static fields of a class that the reader won't use. */
export function discardStatics(type: object): void {
  for (const key of keysOf(type)) {
    const own = memberOf(type, key) as object;
    if (firstCopies.get(own)) firstCopies.delete(own);
  }
}
