import type { Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { compositeByCode } from "./by-code.ts";
import { typeByPrototype } from "./by-prototype.ts";

type CodeSupport = typeof import("../functions/index.ts");

const CODES: ReadonlySet<number> = new Set([c.EXT_FUNCTION, c.EXT_ENVIRONMENT, c.EXT_BINDINGS, c.EXT_BUILTIN]);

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
  if (compositeByCode[code] === undefined && CODES.has(code)) codeSupport();
  return compositeByCode[code];
}
