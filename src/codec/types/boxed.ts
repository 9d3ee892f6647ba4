import * as types from "node:util/types";
import { nativeAncestor } from "../classes/unsupported-reasons.ts";
import { type Builtin, type Composite, fixedFields } from "../extension.ts";
import * as c from "../wire/constants.ts";

const PRIMITIVES = ["number", "string", "boolean", "bigint", "symbol"];

// The globals may have been replaced, but a boxed primitive always has the built-in prototype.
const PROTOTYPES = [0, "", false, 0n, Symbol.iterator].map(Object.getPrototypeOf);
const [NUMBER, STRING, BOOLEAN, BIGINT, SYMBOL] = PROTOTYPES;

/** A boxed primitive, such as `Object(5)`. */
export const boxed: Composite & Builtin = {
  ...fixedFields(c.EXT_BOXED, 1, () => ".valueOf()"),
  label: "boxed value",
  mutators: [],
  contents: value => [unboxed(value)],
  text: () => null,
  prototypes: PROTOTYPES,
  isInstance: types.isBoxedPrimitive,

  owns(value, key) {
    if (typeof key === "symbol" || !types.isStringObject(value)) return false;
    return key === "length" || (`${+key >>> 0}` === key && +key < value.length);
  },

  fields(value) {
    const primitive = unboxed(value);
    if (nativeAncestor(value) !== nativeAncestor(Object(primitive) as object))
      throw new TypeError("the boxed value's prototype doesn't match its type");
    return [primitive];
  },

  create([primitive]) {
    return PRIMITIVES.includes(typeof primitive) ? (Object(primitive) as object) : null;
  },
};

function unboxed(value: object): unknown {
  if (types.isNumberObject(value)) return NUMBER.valueOf.call(value);
  if (types.isStringObject(value)) return STRING.valueOf.call(value);
  if (types.isBooleanObject(value)) return BOOLEAN.valueOf.call(value);
  if (types.isBigIntObject(value)) return BIGINT.valueOf.call(value);
  return SYMBOL.valueOf.call(value);
}
