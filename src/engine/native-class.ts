import { jscDescribe } from "bun:jsc";

/** Classes of the engine's whose objects hold nothing but their properties. */
const PLAIN = new Set([
  "Object",
  "Arguments",
  "ImportMeta",
  "ModuleNamespaceObject",
  "NapiPrototype",
  "ProcessEnv",
  "ProxyObject",
]);

/** The class and the number of properties that fit inside follow the address and the number of the object's structure. */
const STRUCTURE = /^Object: \S+ with butterfly \S+ \(Structure \w+:\[[^,]*, ([^,]+), \(\d+\/(\d+),/;

/** The class of an object; "Intl" for those that the engine calls objects, although no properties fit inside as in JavaScript's own. */
function classOf(object: object): string | undefined {
  const [, name, inside] = STRUCTURE.exec(jscDescribe(object)) ?? [];
  return name === "Object" && inside === "0" ? "Intl" : name;
}

let known: boolean | undefined;

/** Whether the engine describes objects in this form. Otherwise no class is known. */
function isKnown(): boolean {
  known ??=
    classOf({ a: 1 }) === "Object" && classOf(new WeakMap()) === "WeakMap" && classOf(new Intl.Collator()) === "Intl";
  return known;
}

/**
 * The class of an object by its internal slots, if it holds more than its properties; null otherwise. This takes 10 µs, and more for an object
 * with many properties.
 */
export function nativeClassOf(object: object): string | null {
  const name = isKnown() ? classOf(object) : undefined;
  return name === undefined || PLAIN.has(name) ? null : name;
}
