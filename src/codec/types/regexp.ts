import * as types from "node:util/types";
import { engineClass, getterOf } from "../classes/intrinsics.ts";
import type { Builtin, Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";

const EngineRegExp = engineClass<RegExpConstructor>("RegExp");
const { prototype } = EngineRegExp;
const sourceOf = getterOf<RegExp, string>(prototype, "source");
const MAX_FREE_NAMES = 50;
/** Estimated compile time per pair of named groups, since JavaScriptCore compares every name with every other. */
const MS_PER_PAIR = 80e-6;

const countOf = (text: string, needle: string): number => text.split(needle).length - 1;

const allFlags = getterOf<RegExp, string>(prototype, "flags");

function flagsOf(value: RegExp): string {
  // The getter reads properties that a subclass or the object may override. The constructor copies the internal slots.
  const isBare = Reflect.ownKeys(value).length === 1 && Object.getPrototypeOf(value) === prototype;
  return allFlags.call(isBare ? value : new EngineRegExp(value));
}

/** A RegExp: `[source, flags]`, plus `lastIndex` if it is not 0. */
export const regexp: Composite<RegExp> & Builtin<RegExp> = {
  label: "RegExp",
  mutators: [],
  // These write to `lastIndex`.
  staysWritable: value => value.global || value.sticky,
  contents: value => [sourceOf.call(value), flagsOf(value)],
  text: String,
  kind: "composite",
  code: c.EXT_REGEXP,
  prototypes: [prototype],
  isInstance: types.isRegExp,
  isBare: value => Reflect.ownKeys(value).length === 1,
  pairs: false,
  step: index => (index === 2 ? ".lastIndex" : ""),
  fieldsToCreate: 2,
  owns: (_, key) => key === "lastIndex",

  fields(value) {
    const { lastIndex } = value;
    const fields: unknown[] = [sourceOf.call(value), flagsOf(value)];
    if (!Object.is(lastIndex, 0)) fields.push(lastIndex);
    return fields;
  },

  create([source, flags], decoder) {
    if (typeof source !== "string" || typeof flags !== "string") return null;
    const names = countOf(source, "(?<");
    if (names > MAX_FREE_NAMES)
      decoder.chargeWork((names + countOf(source, "\\k<")) * names * MS_PER_PAIR, "named groups");
    return new RegExp(source, flags);
  },

  fill(object, fields) {
    if (fields.length === 3) object.lastIndex = fields[2] as number;
    return fields.length <= 3;
  },
};
