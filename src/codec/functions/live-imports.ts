// The functions of a package or alias are the reader's own. If a message refers to one, or to an object of that module,
// its functions must also read the module's variables there. Otherwise those keep the sender's values. Sources are the
// same in both cases: each such variable has a link, a second variable that holds `[module, export]` or null.

import { isBuiltin } from "node:module";
import { isOwnModule } from "../classes/module-name.ts";
import type { EncodeContext, MessageState } from "../context.ts";
import { exported, Imported } from "./runtime.ts";

type Values = Readonly<Record<string, unknown>>;
type Link = [module: string, name: string] | null;

/** The name of a link is this prefix and the name of its variable. */
export const LINK = "$plasmidLink$";

/** Set by the preload. */
const IS_REASSIGNED = Symbol.for("plasmid.isReassigned");

/** Returns the reassigned imports that have no link yet, each with the expression that replaces it in a source. */
export function unlinkedImports(values: Values): Map<string, string> {
  const accesses = new Map<string, string>();
  for (const [name, value] of Object.entries(values)) {
    if (!(value instanceof Imported) || value.name === "" || LINK + name in values) continue;
    if (isBuiltin(value.module) || isOwnModule(value.module)) continue;
    if (!Reflect.get(globalThis, IS_REASSIGNED)?.(value.module, value.name)) continue;
    const found = `$plasmidExported(${JSON.stringify(value.module)}, ${JSON.stringify(value.name)})`;
    accesses.set(name, `(${LINK}${name} && ${found} || { value: ${name} }).value`);
  }
  return accesses;
}

function linkedNames(values: Values): string[] {
  return Object.keys(values).flatMap(key => (key.startsWith(LINK) ? [key.slice(LINK.length)] : []));
}

/** Replaces the linked variables of a decoded function with this process's exports, so that it is sent on with those. */
export function followLinks(values: Values): Values {
  for (const name of linkedNames(values)) {
    const link = values[LINK + name] as Link;
    if (link) values = { ...values, [name]: exported(...link) ?? values[name] };
  }
  return values;
}

/** Records the modules that the encoded `variables` refer to, and returns the name and value of each link. */
export function linksOf(values: Values, variables: [string, unknown][], encoder: EncodeContext): [string, Link][] {
  for (const [, value] of variables) if (value instanceof Imported) encoder.stateOf(NamedModules).add(value.module);
  return linkedNames(values).map(name => {
    const value = values[name];
    const isLive = value instanceof Imported && encoder.stateOf(NamedModules).has(value.module);
    return [LINK + name, isLive ? [value.module, value.name] : null];
  });
}

/** The modules whose functions, objects or namespace a message refers to by name. */
class NamedModules implements MessageState {
  /** Set when a module is found after one of its variables was written without a link. */
  needsSecondPass = false;
  private readonly isNamed = new Map<string, boolean>();

  add(module: string): void {
    if (this.isNamed.get(module) === false) this.needsSecondPass = true;
    this.isNamed.set(module, true);
  }

  has(module: string): boolean {
    return this.isNamed.getOrInsert(module, false);
  }
}
