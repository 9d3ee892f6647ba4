import type { Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { BuiltinValue, builtinName, builtinNamed, nameOfDefault } from "./builtin.ts";
import { isObject } from "./environment.ts";
import { Imported } from "./runtime.ts";
import { refuseCode } from "./unsupported-code.ts";

/** A global or a module export, encoded by name: `[module or null, name]`. */
export const builtinType: Composite = {
  kind: "composite",
  code: c.EXT_BUILTIN,
  prototypes: [BuiltinValue.prototype, Imported.prototype],
  pairs: false,
  step: () => "",
  partsToCreate: 2,
  guard: refuseCode,
  owns: () => true,

  parts(value) {
    if (value instanceof Imported) {
      const { module, name } = value;
      return [module, name === "default" ? nameOfDefault(value.value as object, module) : name];
    }
    const name = value instanceof BuiltinValue ? value.name : builtinName(value);
    if (name === null) throw new TypeError("not a built-in");
    return [name.module, name.name];
  },

  create([module, name], decoder) {
    if (typeof name !== "string" || (module !== null && typeof module !== "string")) return null;
    let value: unknown;
    try {
      value = builtinNamed({ module, name });
    } catch (error) {
      decoder.fail(`${module} can't be imported here: ${error}`);
    }
    if (!isObject(value))
      decoder.fail(`there is no ${name} ${module === null ? "among the globals" : `in ${module}`} here`);
    return value as object;
  },

  fill: (_, parts) => parts.length === 2,
};
