import { isNative } from "../../runtime/is-native.ts";

const known = new WeakMap<object, boolean>();

/** Whether a class or a superclass declares #private fields or accessors, which the encoder can't read. Cached. */
export function hasPrivateState(type: object): boolean {
  let hides = known.get(type);
  if (hides === undefined) {
    const parent = Object.getPrototypeOf(type) as object | null;
    hides = declaresPrivate(type) || (typeof parent === "function" && hasPrivateState(parent));
    known.set(type, hides);
  }
  return hides;
}

function declaresPrivate(type: object): boolean {
  if (typeof type !== "function" || isNative(type as never)) return false;
  // The regular expression avoids loading the parser for classes that contain no private names.
  if (!/#[\p{ID_Start}$_]|\b__privateAdd/u.test(Function.prototype.toString.call(type))) return false;
  return (require("./source.ts") as typeof import("./source.ts")).sourceOf(type).hasPrivateState;
}
