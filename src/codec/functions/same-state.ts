// Lists the state of a decoded function and of this process's counterpart, so that the two can be compared.

import { isModuleNamespaceObject } from "node:util/types";
import { isNative } from "../../runtime/values/is-native.ts";
import type { Callable } from "../classes/callable.ts";
import { isClassLike, isObject } from "../classes/intrinsics.ts";
import { captured, type Environment, isScope } from "./environment.ts";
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

/** Whitespace, semicolons, and the quotes around a string or the parentheses around a single parameter. */
const FORMATTING = /"([^"\n]*)"|'([^'\n]*)'|\(([\w$]+)\s*\)(?=\s*=>)|[\s;]/g;

type Lists = [sent: unknown[], own: unknown[]];

/** Returns the static fields, parent and captured variables of each. Variables that only one side captures are unknown. */
export function statesOf(sent: Sent, own: Function): Lists {
  const environment = captured(own);
  const names = sourceOf(own).free.filter(name => environment?.find(name) && sent.environment?.find(name));
  const listOf = ({ members, parent, environment }: Sent) => [
    parent,
    ...dataOf(members),
    ...names.map(name => plainValue(followLinks(environment!.find(name)!.read())[name])),
  ];
  return [listOf(sent), listOf(partsOf(own))];
}

/** Like `statesOf`, for a function that the state refers to. Returns null if the two are different functions. */
export function functionStatesOf(copy: Callable, own: Callable): Lists | null {
  if (isNative(copy) || isNative(own)) return null;
  return identityOf(copy) === identityOf(own) ? statesOf(partsOf(copy), own) : null;
}

function partsOf(fn: Function): Sent {
  return { members: membersOf(fn), parent: parentOf(fn), environment: captured(fn) };
}

/** The reader's methods replace the sender's, so a class counts by its name. Runtimes format the same source differently. */
function identityOf(fn: Function): string {
  if (isClassLike(fn)) return fn.name;
  const text = preparedText(restoredSource(fn), name => captured(fn)?.find(name)?.read()[name]);
  return text.replace(FORMATTING, "$1$2$3");
}

function plainValue(value: unknown): unknown {
  if (!isObject(value)) return value;
  if (isScope(value)) return null;
  if (value instanceof Imported) return plainValue(value.value);
  if (isBox(value)) return plainValue(value.$shared);
  // A namespace is decoded as an object without a prototype, whose variables may be getters.
  return isModuleNamespaceObject(value) || Object.getPrototypeOf(value) === null ? { ...value } : value;
}
