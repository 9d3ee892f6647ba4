// Decides whether a reader gets its own constant in place of the copy in a message, and protects that from its readers.

import { isProxy } from "node:util/types";
import { isSameKind, staticOf } from "../automatic/constants.ts";
import { hasExportedSibling, isConstant, isEnumMember } from "../automatic/enums.ts";
import { loadedValue } from "../automatic/resolve.ts";
import { customOf } from "../classes/serializers.ts";
import type { DecodeContext } from "../context.ts";
import { markForeign } from "../types/custom.ts";
import { builtinTypeOf } from "./by-prototype.ts";
import { addGuards, hasOwnClass, isRef, staysWritable, walk } from "./freeze.ts";
import { methodsOf } from "./private-state.ts";
import { compareData, countedKeys, hasNativeState, hasSameContents } from "./same-contents.ts";

type Key = string | symbol;

/** The objects that reads have frozen deeply, and whether their program had frozen them before. */
const wasFrozen = new WeakMap<object, boolean>();

const isFrozenByProgram = (object: object): boolean => wasFrozen.get(object) ?? Object.isFrozen(object);

const dataAt = (object: object, key: Key): unknown => Object.getOwnPropertyDescriptor(object, key)?.value;

const memos = new WeakMap<object, Set<Key>>();

/** Returns the keys of the data that an object has. A memo is none: what a getter assigns, or a method with `??=` or `||=`. */
function dataKeysOf(object: object, keys: readonly Key[]): Key[] {
  const skipped = memos.getOrInsertComputed(Object.getPrototypeOf(object), prototype => {
    const assigned = (text: string) => text.matchAll(text.startsWith("get ") ? ASSIGNED : MEMOIZED).toArray();
    return new Set(methodsOf(prototype).flatMap(method => assigned(String(method)).map(match => match[1]!)));
  });
  return keys.filter(key => !skipped.has(key) && dataAt(object, key) !== undefined);
}

const ASSIGNED = /\bthis\.([\w$]+)\s*[?|]*=(?!=)/g;
const MEMOIZED = /\bthis\.([\w$]+)\s*[?|]{2}=/g;

/** Returns this process's own constant for a copy if that is the same member of an enum, or has the same data. */
export function applyConstantHint(copy: object, place: string, decoder: DecodeContext): object {
  const own = place.includes(" ") ? loadedValue(place, decoder.options) : staticOf(copy, place);
  if (!isSameKind(own, copy) || own === copy) return copy;
  const accepts = isEnumMember(own) ? acceptsMember : acceptsEqual;
  if (!accepts(copy, own, decoder, decoder.options?.automaticNames === true)) return copy;
  decoder.replace(copy, own);
  return markForeign(own);
}

function acceptsMember(copy: object, own: object, _: DecodeContext, usesExports: boolean): boolean {
  if (isFrozenByProgram(own)) freezeParts([own], usesExports);
  else {
    const shared = dataKeysOf(own, dataKeysOf(copy, Reflect.ownKeys(copy)));
    const keys = countedKeys(copy, copy, shared);
    if (!hasSameContents(copy, own, { keys, isConstant: part => isConstant(part, usesExports) })) return false;
    lock(own, shared, usesExports);
  }
  return true;
}

function acceptsEqual(copy: object, own: object, decoder: DecodeContext, usesExports: boolean): boolean {
  const isFrozen = isFrozenByProgram(own);
  if (!(isFrozen || (usesExports && hasExportedSibling(own))) || decoder.copied.includes(own)) return false;
  // An object that was read before the copy may contain it, and is then incomplete until the end of the message.
  const parts = decoder.objectsFrom(copy);
  const isComplete = (part: object) => parts?.has(part) !== false;
  const outcome = compareData(copy, own, isComplete);
  if (outcome === false) return false;
  decoder.atEnd(() => {
    if (outcome === undefined && !compareData(copy, own, () => true)) decoder.restartWithCopyOf(own);
    if (!isFrozen) lock(own, dataKeysOf(own, Reflect.ownKeys(own)), usesExports);
  });
  return true;
}

/** Protects a constant of which a message has only its automatic name. Before 0.11, that was not always an enum's member. */
export function namedConstant(own: object): object {
  if (isEnumMember(own)) {
    if (isFrozenByProgram(own)) freezeParts([own], true);
    else lock(own, dataKeysOf(own, Reflect.ownKeys(own)), true);
  }
  return markForeign(own);
}

const locked = new WeakSet<object>();

/** Makes these properties of a constant deeply read-only. It stays extensible, and null stays writable, so that it can gain a memo. */
function lock(own: object, keys: readonly Key[], usesExports: boolean): void {
  const open = keys.filter(
    key => dataAt(own, key) !== null && (!locked.has(own) || Object.getOwnPropertyDescriptor(own, key)!.writable),
  );
  if (locked.has(own) && open.length === 0) return;
  locked.add(own);
  addGuards(own);
  for (const key of open) Reflect.defineProperty(own, key, { writable: false, configurable: false });
  // That has frozen one that was sealed.
  if (Object.isFrozen(own)) wasFrozen.set(own, false);
  freezeParts([...(builtinTypeOf(own)?.contents(own) ?? []), ...open.map(key => dataAt(own, key))], usesExports);
}

/** Freezes objects of this process deeply, as far as they keep working. Constants keep their own rules, unless they are frozen members. */
function freezeParts(roots: readonly unknown[], usesExports: boolean): void {
  if (roots.every(root => wasFrozen.has(root as object))) return;
  const isSkipped = (part: object) =>
    wasFrozen.has(part) ||
    isRef(part) ||
    customOf(part) !== null ||
    (hasOwnClass(part) && !(Object.isFrozen(part) && isEnumMember(part)) && isConstant(part, usesExports));
  const seen = new Set<object>();
  let holdsResource = false;
  walk(roots, part => {
    if (seen.has(part)) return false;
    if (!canFreeze(part)) holdsResource = true;
    else if (!isSkipped(part)) seen.add(part);
    return seen.has(part);
  });
  walk(roots, part => {
    // An instance may be what manages that resource, such as a socket.
    if (!seen.delete(part) || (holdsResource && hasOwnClass(part) && !Object.isFrozen(part))) return false;
    wasFrozen.set(part, Object.isFrozen(part));
    addGuards(part);
    Object.freeze(part);
    return true;
  });
}

function canFreeze(object: object): boolean {
  return !isProxy(object) && !staysWritable(object) && !hasNativeState(object);
}
