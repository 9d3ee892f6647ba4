import * as types from "node:util/types";
import { isObject } from "../classes/intrinsics.ts";
import { type Composite, fixedFields } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { BuiltinValue, builtinName } from "./builtin.ts";
import { adopt, Bindings, BuiltEnvironment, Environment, environmentOf, isScope } from "./environment.ts";
import { isVariableName } from "./factory.ts";
import { followLinks, LINK, linksOf } from "./live-imports.ts";
import { capture, Imported } from "./runtime.ts";
import { boxOf, findCell, isBox } from "./shared-variables.ts";
import { refuseCode } from "./unsupported-code.ts";

/** Encodes a scope's variable names and its outer scope. The values follow separately, in `bindingsType`. */
export const environmentType: Composite<Environment> = {
  ...fixedFields(c.EXT_ENVIRONMENT, 2),
  prototypes: [Environment.prototype, BuiltEnvironment.prototype],
  guard: refuseCode,
  owns: () => true,

  fields: environment => [environment.names().join(" "), environment.outer],

  create([names, outer]) {
    if (typeof names !== "string" || (outer !== null && !(outer instanceof BuiltEnvironment))) return null;
    const list = names === "" ? [] : names.split(" ");
    return list.every(isVariableName) ? adopt(new BuiltEnvironment(list, outer)) : null;
  },
};

/** A scope's variable values. Encoded as the map `{ null: environment, true: outer bindings or null, name: value }`. */
export const bindingsType: Composite<Bindings> = {
  kind: "composite",
  code: c.EXT_BINDINGS,
  prototypes: [Bindings.prototype],
  pairs: true,
  step: (index, key) => (index % 2 === 1 && typeof key === "string" ? `.(captured ${key})` : ""),
  fieldsToCreate: 2,
  guard: refuseCode,
  owns: () => true,

  fields({ environment }, encoder) {
    const values = followLinks(environment.read());
    const variables = variablesOf(environment, values);
    return ([null, environment, true, environment.outer?.bindings ?? null] as unknown[]).concat(
      ...variables,
      ...linksOf(values, variables, encoder),
    );
  },

  create([mark, environment]) {
    return mark === null && environment instanceof BuiltEnvironment ? environment.bindings : null;
  },

  fill({ environment }, fields) {
    const names = environment.names();
    const values = new Array<unknown>(names.length).fill(undefined);
    for (let i = 4; i < fields.length; i += 2) {
      const at = names.indexOf(fields[i] as string);
      if (at < 0) return false;
      const value = fields[i + 1];
      values[at] = value instanceof BuiltEnvironment ? value.captures : value;
    }
    (environment as BuiltEnvironment).assign(values);
    return true;
  },
};

/** Lets a decoded function be sent on with its imports by name. */
export const decodedImports = new WeakMap<object, Imported>();

/** Returns the name of each variable, and the value to encode for it. Omits links, which depend on the message. */
export function variablesOf(environment: Environment, values = environment.read()): [string, unknown][] {
  const imports = environment instanceof BuiltEnvironment ? decodedImports : undefined;
  const shared = environment.shared();
  const names = environment.names().filter(name => !name.startsWith(LINK));
  return names.map(name => {
    const value = toEncodable(imports?.get(values[name] as object) ?? values[name]);
    return [name, shared.has(name) ? boxOf(shared.get(name)!, value) : value];
  });
}

/**
 * Converts a captured value for encoding. A `scope` thunk becomes its environment, imports and built-in namespaces
 * (`Math`, `node:path`) become names, and an application module's namespace becomes an object with its exports.
 */
function toEncodable(value: unknown): unknown {
  if (isScope(value)) return environmentOf(value);
  if (value instanceof Imported)
    return isObject(value.value) && builtinName(value.value) === null ? value : toEncodable(value.value);
  if (typeof value !== "object" || value === null) return value;
  if (isBox(value)) return boxOf(value, toEncodable(value.$shared));
  const name = builtinName(value);
  if (name !== null) return new BuiltinValue(name);
  if (types.isModuleNamespaceObject(value)) return exportsOf(value, sharedExportsOf(value));
  // The encoder sends the getters of a module that was compiled to CommonJS as values, which is enough for constants.
  const shared = Object.hasOwn(value, "__esModule") ? sharedExportsOf(value) : [];
  return shared.length === 0 ? value : exportsOf(value, shared);
}

function sharedExportsOf(namespace: object): [name: string, cell: object][] {
  return Object.keys(namespace).flatMap(name => {
    const cell = findCell(() => Reflect.get(namespace, name));
    return cell === undefined ? [] : [[name, cell] as [string, object]];
  });
}

const exportsByNamespace = new WeakMap<object, object>();

/** Returns an object with the current exports of an application module. Shared ones are getters for their boxes. */
function exportsOf(namespace: object, shared: readonly [string, object][]): object {
  const exports = exportsByNamespace.getOrInsert(namespace, Object.create(null));
  for (const [name, value] of Object.entries(namespace)) Reflect.set(exports, name, value);
  for (const [name, cell] of shared) {
    const $plasmidExport = boxOf(cell, Reflect.get(namespace, name));
    const get = capture(
      () => $plasmidExport.$shared,
      () => ({ $plasmidExport }),
    );
    Object.defineProperty(exports, name, { get, enumerable: true, configurable: true });
  }
  return exports;
}
