import * as types from "node:util/types";
import { hasNoExtraKeys } from "../../runtime/values/object-size.ts";
import { engineClass, getterOf } from "../classes/intrinsics.ts";
import type { Builtin, Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { entryStep, memberStep, valueStep } from "../wire/path.ts";
import { hasNoProperties, setProperty } from "./property.ts";

const mapPrototype = engineClass<MapConstructor>("Map").prototype;
const setPrototype = engineClass<SetConstructor>("Set").prototype;

// Saved built-in methods, because a subclass may override them.
const forEachEntry = mapPrototype.forEach;
const forEachMember = setPrototype.forEach;
const mapSize = getterOf<ReadonlyMap<unknown, unknown>, number>(mapPrototype, "size");
const setSize = getterOf<ReadonlySet<unknown>, number>(setPrototype, "size");

const MAP_MUTATORS = ["set", "delete", "clear", "getOrInsert", "getOrInsertComputed"];
const SET_MUTATORS = ["add", "delete", "clear"];

/** Returns a Map's size, or 0 for an object that only inherits from Map. */
export function sizeOfMap(value: object): number {
  return types.isMap(value) ? mapSize.call(value) : 0;
}

export const map: Composite<Map<unknown, unknown>> & Builtin<Map<unknown, unknown>> = {
  label: "Map",
  mutators: MAP_MUTATORS,
  contents: entriesOf,
  text: () => null,
  kind: "composite",
  code: c.EXT_MAP,
  prototypes: [mapPrototype],
  isInstance: types.isMap,
  isBare: value => hasNoProperties(value, MAP_MUTATORS),
  pairs: true,
  step: entryStep,
  repeatsStrings: true,
  fieldsToCreate: 0,
  fields: entriesOf,
  create: () => new Map(),

  fill(object, fields) {
    for (let i = 0; i < fields.length; i += 2) object.set(fields[i], fields[i + 1]);
    return true;
  },
};

export const set: Composite<Set<unknown>> & Builtin<Set<unknown>> = {
  label: "Set",
  mutators: SET_MUTATORS,
  contents: valuesOf,
  text: () => null,
  kind: "composite",
  code: c.EXT_SET,
  prototypes: [setPrototype],
  isInstance: types.isSet,
  isBare: value => hasNoProperties(value, SET_MUTATORS),
  pairs: false,
  step: valueStep,
  repeatsStrings: true,
  fieldsToCreate: 0,
  fields: valuesOf,
  create: () => new Set(),

  fill(object, fields) {
    for (const field of fields) object.add(field);
    return true;
  },
};

function entriesOf(value: Map<unknown, unknown>): unknown[] {
  // A reactive Proxy has no entries of its own, but forwards the methods.
  if (types.isProxy(value)) return [...value].flat();
  const fields = new Array<unknown>(mapSize.call(value) * 2);
  let i = 0;
  forEachEntry.call(value, (entry, key) => {
    fields[i++] = key;
    fields[i++] = entry;
  });
  return fields;
}

function valuesOf(value: Set<unknown>): unknown[] {
  if (types.isProxy(value)) return [...value];
  const fields = new Array<unknown>(setSize.call(value));
  let i = 0;
  forEachMember.call(value, entry => {
    fields[i++] = entry;
  });
  return fields;
}

/** An object whose prototype is null. Ordinary objects are written as plain MessagePack maps instead. */
export const nullObject: Composite<Record<string, unknown>> = {
  kind: "composite",
  code: c.EXT_NULL_OBJECT,
  prototypes: [],
  isBare: value => hasNoExtraKeys(value, Object.keys(value).length),
  pairs: true,
  step: memberStep,
  repeatsStrings: true,
  firstKey: 0,
  fieldsToCreate: 0,

  fields: membersOf,

  create: () => Object.create(null),

  fill(object, fields) {
    for (let i = 0; i < fields.length; i += 2) {
      const key = fields[i];
      if (typeof key !== "string") return false;
      setProperty(object, key, fields[i + 1]);
    }
    return true;
  },
};

/** Returns the enumerable string-keyed properties as a flat list of keys and values. */
export function membersOf(value: Record<string, unknown>): unknown[] {
  const members: unknown[] = [];
  for (const key of Object.keys(value)) members.push(key, value[key]);
  return members;
}
