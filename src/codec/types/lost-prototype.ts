import { isCertainlyPlain } from "../../runtime/builtin-size.ts";
import { nativeClassOf } from "../../runtime/native-class.ts";
import { getterOf } from "../classes/intrinsics.ts";
import { ownConstructor, prototypeReason } from "../classes/unsupported-reasons.ts";
import { builtinTypeOf, unknownNativeClassOf } from "./builtin-objects.ts";

/** Returns a typed array's class name even if its prototype was replaced, and undefined for other values. */
const arrayName = getterOf<ArrayBufferView, string | undefined>(Uint8Array.prototype, Symbol.toStringTag);

/**
 * Detects a built-in whose prototype was replaced, which would otherwise be encoded as a plain object and lose its
 * internal data. Returns the reason to reject it, or null.
 */
export function lostPrototypeReason(value: object): string | null {
  if (isCertainlyPlain(value)) return null;
  const prototype = prototypeReason(value);
  if (prototype !== null) return prototype;
  const keys = Reflect.ownKeys(value);
  const type = builtinTypeOf(value, keys);
  if (type !== undefined) {
    // All views share one extension type, so take the class name from the view itself.
    const name = ArrayBuffer.isView(value)
      ? (arrayName.call(value) ?? "DataView")
      : ownConstructor(type.prototypes[0]!)?.name;
    return `it is a ${name} that lost its prototype; restore it with Object.setPrototypeOf(value, ${name}.prototype), or copy its data`;
  }
  if (keys.length > 0) {
    const name = unknownNativeClassOf(value, keys);
    return (
      name && `it lost its prototype, and holds the native state of class ${name}; copy its properties: { ...value }`
    );
  }
  // No properties, yet it failed the plain object check, so it probably has native state.
  const parent = Object.getPrototypeOf(value) as object | null;
  if (parent !== null && parent !== Object.prototype && nativeClassOf(value) === null) return null;
  return "it lost its prototype, and holds native state, which cannot leave this process; leave it out";
}
