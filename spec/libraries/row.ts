import { createRequire } from "node:module";
import { deregisterSerializer, register, registerSerializer, unregister } from "plasmid-store";

// biome-ignore lint/suspicious/noExplicitAny: The checkout does not install the libraries, so it lacks their types.
export type Untyped = any;

/** Loads a package of project/package.json. Call it only inside a row's functions, which run in the installed copy. */
export const load: (name: string) => Untyped = createRequire(import.meta.url);

/** Registers something in this process, and returns a function that undoes it. */
export type Setup = () => () => void;

export interface Remedy {
  /** The first remedy that the message names must be one of these. `convert` receives it. */
  advice: ("toObject" | "toJSON" | "toJS" | "register" | "registerSerializer" | "plain object")[];
  convert?(value: Untyped, advice: string): unknown;
  setup?: Setup;
}

/** A kind of value. Without `refused` or `warned`, it must be accepted silently. */
export interface Row {
  create(): unknown;
  /** What the application has registered in all its processes. */
  setup?: Setup;
  /** Writing throws an EncodeError, and works after this remedy. */
  refused?: Remedy;
  /** Writing succeeds with one warning, and loses nothing after this remedy. */
  warned?: Remedy;
  /** The path of the reported part, if that is not the value itself. */
  path?: string;
  /** Exercises the value, after any conversion. Every copy must return the same JSON as the original. */
  use(value: Untyped): unknown;
}

export type Rows = Record<string, Row>;

export function registered(...types: (() => Untyped)[]): Setup {
  return () => {
    for (const [index, type] of types.entries()) register(`Class${index}`, type());
    return () => {
      for (const index of types.keys()) unregister(`Class${index}`);
    };
  };
}

export function serializer(
  type: () => Untyped,
  serialize: (value: Untyped) => unknown,
  deserialize: (data: Untyped, type: Untyped) => unknown,
): Setup {
  return () => {
    registerSerializer(type(), { serialize, deserialize });
    return () => deregisterSerializer(type());
  };
}

export const TO_OBJECT_OR_JSON: Remedy = {
  advice: ["toObject", "toJSON"],
  convert: (value, method) => value[method](),
};
export const TO_JS: Remedy = { advice: ["toJS"], convert: value => value.toJS() };
export const TO_JSON: Remedy = { advice: ["toJSON"], convert: value => value.toJSON() };
export const byRegister = (...types: (() => Untyped)[]): Remedy => ({
  advice: ["register"],
  setup: registered(...types),
});
export const bySerializer = (setup: Setup): Remedy => ({ advice: ["registerSerializer"], setup });

export function once<T>(create: () => T): () => T {
  let value: T | undefined;
  return () => (value ??= create());
}
