import { constructorOf } from "../classes/unsupported-reasons.ts";
import { constantOf } from "./constants.ts";
import { search } from "./load.ts";
import { keysOf, memberOf } from "./members.ts";

const hasSiblings = new WeakMap<object, boolean>();

/** Whether a constant's class has others, like an enum. Those that a module exports count only with `usesExports`. */
export function isOneOfSeveral(constant: object, usesExports: boolean): boolean {
  if (constantOf(constant)?.isEnumMember) return true;
  return hasSiblings.getOrInsertComputed(constant, () => {
    // The members of an enum may each have their own subclass.
    for (let at: unknown = constructorOf(constant); typeof at === "function"; at = Object.getPrototypeOf(at)) {
      const members = new Set(keysOf(at).map(key => memberOf(at, key)));
      const { prototype } = at;
      const isInstance = (member: unknown) => Object.prototype.isPrototypeOf.call(prototype, member as object);
      if (members.delete(constant) && members.values().some(isInstance)) return true;
    }
    if (!usesExports) return false;
    search().updateIndex(false);
    return search()
      .constantsWith(Object.getPrototypeOf(constant))
      .some(other => other !== constant);
  });
}
