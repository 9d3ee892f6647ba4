// An automatic name is an ordinary `Name` whose module has a prefix, so that every release can pass it on.
// docs/internals/format.md specifies it.

import type { Name } from "../classes/callable.ts";

export const AUTOMATIC_PREFIX = "auto:";

/** The specifier of built-in classes. It is not a valid package name. */
export const GLOBAL = "(global)";

/** Stands in place of a version if the module is the writer's main script, which a reader must not import. */
export const MAIN_SCRIPT = "main";

export function isAutomatic({ module }: Name): boolean {
  return module?.startsWith(AUTOMATIC_PREFIX) === true;
}

/** `version` is not part of a module's identity. It selects among several loaded copies of a package. */
export function automaticModule(specifier: string, version: string | undefined): string {
  return AUTOMATIC_PREFIX + specifier + (version === undefined ? "" : `?${version}`);
}

export function parseModule(module: string): { specifier: string; version: string | undefined } {
  const [specifier, version] = module.slice(AUTOMATIC_PREFIX.length).split("?", 2);
  return { specifier: specifier!, version };
}

/** Formats an automatic name as one string, for hints. An export's path has no spaces. */
export function formatName({ name, module }: Name): string {
  return `${name} ${module}`;
}

export function parseName(text: string): Name | undefined {
  const space = text.indexOf(" ");
  const name = { name: text.slice(0, space), module: text.slice(space + 1) };
  return space > 0 && isAutomatic(name) ? name : undefined;
}

/** The name to show for a class. A default export is called after its module. */
export function shortName(name: Name): string {
  if (name.name !== "default" || !isAutomatic(name)) return name.name;
  return parseModule(name.module!).specifier.split("/").at(-1)!;
}
