// Compares the state of a decoded class with that of this process's counterpart.

import { isModuleNamespaceObject } from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import { escaped, IDENTIFIER } from "../automatic/members.ts";
import type { Callable } from "../classes/callable.ts";
import { isClassLike, isObject } from "../classes/intrinsics.ts";
import type { DecodeContext } from "../context.ts";
import { captured, type Environment, isScope } from "./environment.ts";
import { decodedImports } from "./environment-type.ts";
import { followLinks } from "./live-imports.ts";
import { dataOf, membersOf, parentOf } from "./members.ts";
import { restoredSource } from "./restore-names.ts";
import { Imported } from "./runtime.ts";
import { isBox } from "./shared-variables.ts";
import { preparedText, sourceOf } from "./source.ts";

/** What a message has of a function besides its source. */
interface Sent {
  readonly members: readonly unknown[];
  readonly parent: unknown;
  readonly environment: Environment | null;
}

/** Whether a class in a message has the state of this process's own. */
export function isSameState(sent: Sent, own: Function, decoder: DecodeContext, skipsCounters: boolean): boolean {
  const listFunctions = (copy: Callable, own: Callable) =>
    isSameFunction(copy, own) ? statesOf(partsOf(copy), own, skipsCounters) : null;
  const states = attempt(() => statesOf(sent, own, skipsCounters));
  return !!states && attempt(() => decoder.isSame(...states, listFunctions)) === true;
}

/** Returns the static fields, parent and captured variables of each, or null if they can't be compared. */
function statesOf(sent: Sent, own: Function, skipsCounters: boolean): [sent: unknown[], own: unknown[]] | null {
  const environment = captured(own);
  const { free, text } = sourceOf(own);
  const read = (from: Environment | null, name: string) => plainValue(followLinks(from!.find(name)!.read())[name]);
  const names = free.filter(name => sent.environment?.find(name));
  // A variable that only the sender captures may have any value here.
  if (names.some(name => !environment?.find(name) && !isStateless(read(sent.environment, name)))) return null;
  const isCounted = (key: unknown) => !(skipsCounters && isCounter(key, text));
  const listOf = (parts: Sent) => [
    parts.parent,
    ...dataOf(parts.members).filter((_, i, data) => isCounted(data[i - (i % 2)])),
    ...names.filter(name => environment?.find(name)).map(name => read(parts.environment, name)),
  ];
  return [listOf(sent), listOf(partsOf(own))];
}

/** Whether a class increments a static field, as it does to count or number its instances. */
function isCounter(key: unknown, text: string): boolean {
  if (typeof key !== "string" || !IDENTIFIER.test(key)) return false;
  const field = `\\.${escaped(key)}(?![\\w$.[])`;
  return new RegExp(`${field}\\s*\\+(?:\\+|=\\s*1(?![\\d.]))|\\+\\+[\\w$.]+${field}`).test(text);
}

/** Whether a decoded value is a module's export, or a function without variables and fields. */
function isStateless(value: unknown): boolean {
  if (!isObject(value)) return false;
  if (decodedImports.has(value)) return true;
  return typeof value === "function" && captured(value) === null && dataOf(membersOf(value)).length === 0;
}

function partsOf(fn: Function): Sent {
  return { members: membersOf(fn), parent: parentOf(fn), environment: captured(fn) };
}

/** The reader's methods replace the sender's, so a class counts by its name. */
function isSameFunction(copy: Callable, own: Callable): boolean {
  if (isNative(copy) || isNative(own)) return false;
  if (isClassLike(copy) || isClassLike(own)) return isClassLike(copy) === isClassLike(own) && copy.name === own.name;
  return textOf(copy) === textOf(own);
}

function textOf(fn: Function): string {
  return preparedText(restoredSource(fn), name => captured(fn)?.find(name)?.read()[name]);
}

function plainValue(value: unknown): unknown {
  if (!isObject(value)) return value;
  if (isScope(value)) return null;
  if (value instanceof Imported) return plainValue(value.value);
  if (isBox(value)) return plainValue(value.$shared);
  // A namespace is decoded as an object without a prototype, whose variables may be getters.
  return isModuleNamespaceObject(value) || Object.getPrototypeOf(value) === null ? { ...value } : value;
}
