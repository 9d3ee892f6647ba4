/** What the rest of the codec needs for code by value. `registry/by-code.ts` loads it on first use. */
import type { Composite } from "../extension.ts";
import { bindingsType, environmentType } from "./environment-type.ts";
import { builtinType, functionType } from "./function-type.ts";

export { codeType } from "./function-type.ts";
export { unsupportedCode } from "./unsupported-code.ts";

export const codeTypes = [functionType, environmentType, bindingsType, builtinType] as unknown as readonly Composite[];
