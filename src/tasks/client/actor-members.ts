import { isProxy } from "node:util/types";
import type { ActorMembers } from "../protocol/messages.ts";
import { isGenerator } from "./task.ts";

const NAMED_USE = /\bthis\s*\??\.\s*([\p{ID_Continue}$]+)/gu;
/** Matches `this[key]`, `extend(this)`, `self = this` and so on, but not `this.add.bind(this)`, nor most comments. */
const OTHER_USE = /(?<!\bthis\.[\w$#]+\.bind\()\bthis\b(?![ \t]*(?:\??\.|\w))/;
/** Matches code that may change a prototype, or load a plugin that does. */
const MAY_PATCH = /\bprototype\b|\b(?:import|require)\s*\(/;

/** What frameworks and matchers probe for. An actor that may get any method is assumed not to get these later. */
const PROBES =
  /^(?:\$\$|@@|__v_|isMobX)|^(?:(?:on|before)(?:Module|Application)(?:Init|Destroy|Bootstrap|Shutdown)|asymmetricMatch|_isMockFunction)$/;

/**
 * Lists the methods of a constructed actor. Its code can add more through `this`, so the list also has every name that
 * follows `this.` there. Any other use of `this` or of a prototype makes the actor dynamic, which only costs precision.
 */
export function membersOf(object: object, type: abstract new (...args: never[]) => object): ActorMembers {
  const names = new Set<string>();
  const functions = new Set<unknown>();
  let isDynamic = !(object instanceof type);
  for (const at of chainOf(object)) {
    isDynamic ||= isProxy(at);
    for (const name of Object.getOwnPropertyNames(at)) {
      const { value, get, set } = Object.getOwnPropertyDescriptor(at, name) ?? {};
      const code = [value, get, set].filter(member => typeof member === "function");
      if (code.length > 0) names.add(name);
      for (const member of code) functions.add(member);
    }
  }
  for (const member of functions) {
    const source = Function.prototype.toString.call(member);
    isDynamic ||= OTHER_USE.test(source) || MAY_PATCH.test(source);
    for (const [, name] of source.matchAll(NAMED_USE)) names.add(name!);
  }
  names.delete("constructor");
  return { names: [...names], isDynamic, generators: generatorsOf(object) };
}

/** Lists the generator methods of an instance or a prototype, without running its getters. */
export function generatorsOf(object: object): string[] {
  const members = new Map<string, unknown>();
  for (const at of chainOf(object))
    for (const name of Object.getOwnPropertyNames(at))
      members.getOrInsert(name, Object.getOwnPropertyDescriptor(at, name)?.value);
  return [...members.keys().filter(name => typeof members.get(name) === "function" && isGenerator(members.get(name)))];
}

/** Yields an object and its prototypes, except the last, which is the `Object.prototype` of some realm. */
function* chainOf(object: object): Generator<object> {
  yield object;
  for (let at = Object.getPrototypeOf(object); at && Object.getPrototypeOf(at); at = Object.getPrototypeOf(at))
    yield at;
}

/** Whether a handle must offer a method of this name. Without `members`, any name may be one. */
export function mayHaveMethod(members: ActorMembers | undefined, name: string): boolean {
  // `await`, JSON.stringify and the codec would call these.
  if (name === "then" || name === "toJSON" || name === "constructor") return false;
  if (members === undefined || members.names.includes(name)) return true;
  return members.isDynamic && !(name in Object.prototype) && !PROBES.test(name);
}
