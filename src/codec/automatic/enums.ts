import { constructorOf } from "../classes/unsupported-reasons.ts";
import { constantOf } from "./constants.ts";
import { search } from "./load.ts";
import { keysOf, memberOf } from "./members.ts";

const enumMembers = new WeakMap<object, boolean>();
const siblings = new WeakMap<object, boolean>();

/** Whether a constant is one of several static members of its class. Each may have its own subclass. */
export function isEnumMember(constant: object): boolean {
  return enumMembers.getOrInsertComputed(constant, () => {
    for (let at: unknown = constructorOf(constant); typeof at === "function"; at = Object.getPrototypeOf(at)) {
      const members = new Set(keysOf(at).map(key => memberOf(at, key)));
      const { prototype } = at;
      const isInstance = (member: unknown) => Object.prototype.isPrototypeOf.call(prototype, member as object);
      if (members.delete(constant) && members.values().some(isInstance)) return true;
    }
    return false;
  });
}

/** Whether a module exports another constant of the same class. */
export function hasExportedSibling(constant: object): boolean {
  return siblings.getOrInsertComputed(constant, () => exportsLike(constant).some(other => other !== constant));
}

/** Unlike `constantOf`, this also finds the exports of a class that the process has never written. */
export function isConstant(value: object, usesExports: boolean): boolean {
  return constantOf(value) !== undefined || (usesExports && exportsLike(value).includes(value));
}

function exportsLike(value: object): readonly object[] {
  search().updateIndex(false);
  return search().constantsWith(Object.getPrototypeOf(value));
}
