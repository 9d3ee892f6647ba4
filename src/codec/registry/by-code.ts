import type { Composite, Leaf, PayloadReader } from "../extension.ts";
import { nullObject } from "../types/collections.ts";
import { reduced, serialized } from "../types/custom.ts";
import { instance } from "../types/instance.ts";
import { named } from "../types/named.ts";
import { scalarReaders } from "../types/scalars.ts";
import { sparseArray } from "../types/sparse-array.ts";
import * as c from "../wire/constants.ts";
import { builtinTypes, typeByPrototype } from "./by-prototype.ts";
import { withExtras } from "./with-extras.ts";

const types: readonly (Leaf | Composite)[] = [
  ...builtinTypes,
  ...[nullObject, named, sparseArray, withExtras, instance, reduced, serialized],
];

/** Payload readers by extension code, 0 to 255. Negative codes occupy the upper half. */
export const readerByCode: readonly (PayloadReader | undefined)[] = byCode([
  ...scalarReaders,
  ...types.flatMap(type => (type.kind === "leaf" ? [...type.readers] : [])),
]);

/** Lacks the types for code until they are needed; see `compositeOf`. */
export const compositeByCode: (Composite | undefined)[] = byCode(
  types.filter(type => type.kind === "composite").map(type => [type.code, type]),
);

/** Returns the label of the built-in class that an extension code stands for, if any. */
export function labelOf(code: number): string | undefined {
  return builtinTypes.find(type => (type.kind === "leaf" ? type.readers.has(code) : type.code === code))?.label;
}

function byCode<T>(entries: readonly (readonly [number, T])[]): (T | undefined)[] {
  const table = new Array<T | undefined>(256).fill(undefined);
  for (const [code, entry] of entries) table[code] = entry;
  return table;
}

type CodeSupport = typeof import("../functions/index.ts");

const FUNCTION_CODES: ReadonlySet<number> = new Set([c.EXT_FUNCTION, c.EXT_ENVIRONMENT, c.EXT_BINDINGS, c.EXT_BUILTIN]);

let loaded: CodeSupport | undefined;

/** Loads the support for code by value, which few programs need, and registers its types. */
export function codeSupport(): CodeSupport {
  if (loaded !== undefined) return loaded;
  loaded = require("../functions/index.ts") as CodeSupport;
  for (const type of loaded.codeTypes) {
    compositeByCode[type.code] = type;
    for (const prototype of type.prototypes) typeByPrototype.set(prototype, type);
  }
  return loaded;
}

/** Returns the composite type with this extension code, and loads it if necessary. */
export function compositeOf(code: number): Composite | undefined {
  if (compositeByCode[code] === undefined && FUNCTION_CODES.has(code)) codeSupport();
  return compositeByCode[code];
}
