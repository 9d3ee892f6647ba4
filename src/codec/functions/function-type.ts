import { attempt } from "../../base/attempt.ts";
import { warnOnce } from "../../base/warnings.ts";
import { loadedValue } from "../automatic/resolve.ts";
import { isClassLike, isObject } from "../classes/intrinsics.ts";
import type { DecodeContext } from "../context.ts";
import { type Composite, fixedFields } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { memberStep } from "../wire/path.ts";
import { BuiltinValue, builtinName, builtinNamed, nameOfDefault } from "./builtin.ts";
import { capture } from "./capture.ts";
import { addCopy, classId, namedClassId } from "./class-copies.ts";
import { needsOneCopy, reusableClass, stateOf, UNIQUE } from "./class-state.ts";
import { BuiltEnvironment, captured, type Environment } from "./environment.ts";
import { decodedImports } from "./environment-type.ts";
import { buildStandalone } from "./factory.ts";
import { membersOf, parentOf, setMember } from "./members.ts";
import { restoredSource } from "./restore-names.ts";
import { Imported } from "./runtime.ts";
import { isSameState } from "./same-state.ts";
import { KIND, preparedText, sourceOf } from "./source.ts";
import { isEncodedByName, refuseCode, unsupportedCode } from "./unsupported-code.ts";

/** Bit flags of an encoded function; bits 0 and 1 hold its `KIND`. The values are part of the wire format, in which 8 and 16 are ignored. */
const TRAIT = { strict: 4, noConstructor: 32, isClass: 64 } as const;
/** Above the flags, a class has its `stateOf`. */
const STATE_UNIT = 128;

/** An encoded function is an array: this many fixed fields, then the function's properties. */
const HEAD = 6;

/** Functions that `create` has built but `fill` has not yet populated. */
const unfilled = new WeakSet<object>();

/** A function or class by value: `[source, traits, class id, environment, bindings, parent, ...members]`. */
export const functionType: Composite<Function> = {
  kind: "composite",
  code: c.EXT_FUNCTION,
  prototypes: [],
  pairs: false,
  step(index, key) {
    if (index < HEAD) return index === HEAD - 1 ? ".(parent)" : "";
    return (index - HEAD) % 3 === 2 ? memberStep(1, key) : "";
  },
  fieldsToCreate: 4,
  guard: refuseCode,

  fields(fn, { automatic }) {
    const reason = unsupportedCode(fn);
    if (reason !== null) throw new TypeError(reason);
    const source = restoredSource(fn);
    const environment = captured(fn);
    const text = preparedText(source, name => environment?.find(name)?.read()[name]);
    const named = automatic.isEnabled && isClassLike(fn) ? namedClassId(fn) : undefined;
    const id = named ?? (source.isClass ? classId(fn) : null);
    const head = [text, traitsOf(fn), id, environment, environment?.bindings ?? null];
    return [...head, parentOf(fn), ...membersOf(fn)];
  },

  create(fields, decoder) {
    const [text, traits, id, environment] = fields;
    if (typeof text !== "string" || typeof traits !== "number") return null;
    if (id !== null && typeof id !== "string") return null;
    if (environment !== null && !(environment instanceof BuiltEnvironment)) return null;
    // An exported class is assumed to be in the sender's state, until `fill` has seen that.
    const own = id === null ? undefined : loadedClass(id, decoder);
    if (own !== undefined && !decoder.copied.includes(own)) return own;
    const known = id === null || own !== undefined ? undefined : reusableClass(id, Math.floor(traits / STATE_UNIT));
    if (known !== undefined) return known;
    const fn = build(text, traits, environment, decoder);
    if (fn === null) return null;
    if (environment !== null) capture(fn, environment.captures);
    unfilled.add(fn);
    return fn;
  },

  fill(fn, fields, decoder) {
    const traits = fields[1] as number;
    const id = fields[2];
    if (fields.length < HEAD || (fields.length - HEAD) % 3 !== 0) return false;
    const own = typeof id === "string" ? loadedClass(id, decoder) : undefined;
    // If `create` returned a class that this process already had, leave the class unchanged.
    if (!unfilled.delete(fn)) {
      if (fn === own) checkState(fn, fields, decoder);
      return true;
    }
    if (!inherit(fn, fields[HEAD - 1], traits)) return false;
    if (traits & TRAIT.noConstructor) delete (fn.prototype as { constructor?: unknown } | undefined)?.constructor;
    for (let i = HEAD; i < fields.length; i += 3) {
      const key = fields[i + 1];
      if (key !== null && typeof key !== "string" && typeof key !== "symbol") return false;
      if (!setMember(fn, fields[i] as number, key as string, fields[i + 2])) return false;
    }
    if (typeof id === "string") addCopy(id, fn, own);
    return true;
  },
};

/** Returns this process's own class for an id that includes an automatic name. */
function loadedClass(id: string, decoder: DecodeContext): Function | undefined {
  const type = loadedValue(id.slice(id.indexOf(" ") + 1), decoder.options);
  return typeof type === "function" ? type : undefined;
}

/** Makes the decoder start again with a copy, unless this process's own class has the state that the message has. */
function checkState(own: Function, fields: readonly unknown[], decoder: DecodeContext): void {
  const sent = { members: fields.slice(HEAD), parent: fields[HEAD - 1], environment: fields[3] as Environment | null };
  if (isSameState(sent, own, decoder, false)) return;
  // Counters differ in every process, which is no reason to make the class's methods throw.
  if (needsOneCopy(own) && isSameState(sent, own, decoder, true)) return;
  const { name } = own;
  warnOnce(
    "PLASMID_CLASS_COPY",
    `The static fields or captured variables of the class ${name} differ from the sender's or can't be compared, as with hidden state, a variable that only the sender captures, or a function that Bun has rewritten. The reader gets a copy of the class with the sender's. instanceof accepts its instances, but their constructor is not ${name}, and #private members are not shared with a copy, so a method that reads those of the other's instances throws. To use the reader's class, register() it on both sides.`,
  );
  decoder.restartWithCopyOf(own);
}

export function traitsOf(fn: Function): number {
  const source = sourceOf(fn);
  let traits: number = source.kind;
  const prototype: unknown = fn.prototype;
  if (source.strict) traits |= TRAIT.strict;
  if (source.isClass) traits |= TRAIT.isClass;
  if (typeof prototype !== "object" || prototype === null) return traits;
  if (!Object.hasOwn(prototype, "constructor")) traits |= TRAIT.noConstructor;
  // What `stateOf` cannot read is refused when the encoder reaches it, with its path.
  return source.isClass ? traits + (attempt(() => stateOf(fn)) ?? UNIQUE) * STATE_UNIT : traits;
}

function build(
  text: string,
  traits: number,
  environment: BuiltEnvironment | null,
  decoder: DecodeContext,
): Function | null {
  const kind = traits & 3;
  const strict = (traits & TRAIT.strict) !== 0;
  const expression = kind === KIND.expression ? text : `{${text}}`;
  let built: unknown;
  try {
    built = environment === null ? buildStandalone(expression, strict) : environment.build(expression, strict);
  } catch (error) {
    decoder.fail(`a function's source can't be evaluated: ${error}`);
  }
  const fn = kind === KIND.expression ? built : onlyMember(built, kind);
  return typeof fn === "function" ? fn : null;
}

function onlyMember(object: unknown, kind: number): unknown {
  if (typeof object !== "object" || object === null) return null;
  const [key] = Reflect.ownKeys(object);
  const member = key === undefined ? undefined : Object.getOwnPropertyDescriptor(object, key);
  return kind === KIND.getter ? member?.get : kind === KIND.setter ? member?.set : member?.value;
}

function inherit(fn: Function, parent: unknown, traits: number): boolean {
  if (parent === null) return true;
  if (typeof parent !== "function" && typeof parent !== "object") return false;
  if (!Reflect.setPrototypeOf(fn, parent)) return false;
  if (!(traits & TRAIT.isClass)) return true;
  const parentPrototype = (parent as { prototype?: object | null }).prototype;
  return parentPrototype !== undefined && Reflect.setPrototypeOf(fn.prototype as object, parentPrototype);
}

/** A global or a module export, encoded by name: `[module or null, name]`. */
export const builtinType: Composite = {
  ...fixedFields(c.EXT_BUILTIN, 2),
  prototypes: [BuiltinValue.prototype, Imported.prototype],
  guard: refuseCode,
  owns: () => true,

  fields(value) {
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
    if (module !== null) decodedImports.set(value as object, new Imported(value, module, name));
    return value as object;
  },
};

/** Selects the type for a function when the `code` option is set. */
export function codeType(fn: Function): Composite {
  return (isEncodedByName(fn) ? builtinType : functionType) as unknown as Composite;
}
