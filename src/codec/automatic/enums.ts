import { constructorOf } from "../classes/unsupported-reasons.ts";
import { constantOf } from "./constants.ts";
import { search } from "./load.ts";
import { keysOf, memberOf } from "./members.ts";

const hasSiblings = new WeakMap<object, boolean>();

/** Whether a constant's class has others, like an enum. Those that a module exports count only with `usesExports`. */
export function isOneOfSeveral(constant: object, usesExports: boolean): boolean {
  return hasSiblings.getOrInsertComputed(constant, () => {
    // The members of an enum may each have their own subclass.
    for (let at: unknown = constructorOf(constant); typeof at === "function"; at = Object.getPrototypeOf(at)) {
      const members = new Set(keysOf(at).map(key => memberOf(at, key)));
      const { prototype } = at;
      const isInstance = (member: unknown) => Object.prototype.isPrototypeOf.call(prototype, member as object);
      if (members.delete(constant) && members.values().some(isInstance)) return true;
    }
    return usesExports && exportsLike(constant).some(other => other !== constant);
  });
}

/** Unlike `constantOf`, this also finds the exports of a class that the process has never written. */
export function isConstant(value: object, usesExports: boolean): boolean {
  return constantOf(value) !== undefined || (usesExports && exportsLike(value).includes(value));
}

function exportsLike(value: object): readonly object[] {
  search().updateIndex(false);
  return search().constantsWith(Object.getPrototypeOf(value));
}
