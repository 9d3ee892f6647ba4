import { attempt } from "../../base/attempt.ts";
import { isPrototypeOfErrorCode, ORIGIN } from "../../runtime/values/error-codes.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import { isThrowSite } from "../../runtime/values/throw-site.ts";
import {
  accepts,
  currentClass,
  engineClass,
  findInChain,
  getterOf,
  globalClass,
  isEngineClass,
  isPolyfill,
  withoutStack,
} from "../classes/intrinsics.ts";
import { nameOf } from "../classes/names.ts";
import { customOf } from "../classes/serializers.ts";
import { constructorOf, nativeAncestor, ownConstructor } from "../classes/unsupported-reasons.ts";
import type { TypeOptions } from "../context.ts";
import type { Builtin, Composite } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { memberStep, type Step } from "../wire/path.ts";

/** The built-in error classes, by name. */
const KINDS: ReadonlyMap<string, ErrorConstructor> = new Map(
  [
    ...["", "Eval", "Range", "Reference", "Syntax", "Type", "URI", "Aggregate", "Suppressed"].map(prefix =>
      engineClass<ErrorConstructor | undefined>(`${prefix}Error`),
    ),
    // Missing under `node --jitless`.
    ...["Compile", "Link", "Runtime", "Suspend"].map(name => Reflect.get(globalThis.WebAssembly ?? {}, `${name}Error`)),
  ].flatMap(kind => (kind === undefined ? [] : [[kind.name, kind as unknown as ErrorConstructor] as const])),
);
const kindOfPrototype = new Map<object, string>([...KINDS].map(([name, kind]) => [kind.prototype as object, name]));

const EngineError = engineClass<ErrorConstructor>("Error");
const isError = Error.isError as (value: unknown) => boolean;

/** The standard non-enumerable own properties of errors. */
const HIDDEN = ["message", "cause", "errors", "error", "suppressed"];
/** Properties that Node's coded errors (`ERR_*`) inherit. The decoder restores them as own properties. */
const INHERITED = ["code", "name"];
/** Errors that the decoder created. It deletes their `ORIGIN` properties, so any they have are the application's. */
const decoded = new WeakSet<object>();

const step: Step = (index, key) => (index < 2 ? "" : memberStep(index, key));

/** An Error, encoded as a map. The key null holds the built-in class name; the rest are standard error properties. */
export const error: Composite<Error> & Builtin<Error> = {
  label: "Error",
  mutators: [],
  contents: () => [],
  text: () => null,
  kind: "composite",
  code: c.EXT_ERROR,
  prototypes: [...kindOfPrototype.keys()],
  isInstance: isError,
  pairs: true,
  step,
  fieldsToCreate: 2,

  owns(value, key) {
    if (key === "stack" || isOrigin(value, key)) return true;
    return HIDDEN.includes(key as string) && isHidden(value, key as string);
  },

  fields(value, encoder) {
    const isPlain = isPlainError(value, encoder);
    if (!isError(value) && !isPlain && !isLegacyError(value)) throw new TypeError("not an Error");
    const fields: unknown[] = [null, kindOf(value)];
    for (const key of HIDDEN)
      if (isHidden(value, key)) fields.push(key, (value as unknown as Record<string, unknown>)[key]);
    if (isPlain) fields.push(...inheritedFields(value, fields[1] as string, encoder.namesErrors));
    const prototype = Object.getPrototypeOf(value) as Record<string, unknown> | null;
    if (prototype !== null && isCodedPrototype(prototype)) {
      const inherited = INHERITED.filter(key => !Object.hasOwn(value, key) && prototype[key] !== fields[1]);
      for (const key of inherited) fields.push(key, prototype[key]);
    }
    const stack: unknown = encoder.errorStacks ? value.stack : undefined;
    if (stack !== undefined) fields.push("stack", stack);
    return fields;
  },

  create: ([mark, name]) => (mark === null ? createError(name as string) : null),

  fill(object, fields) {
    for (let i = 2; i < fields.length; i += 2) {
      const key = fields[i];
      if (key !== "stack" && !HIDDEN.includes(key as string) && !INHERITED.includes(key as string)) return false;
      hide(object, key as string, fields[i + 1]);
    }
    // If no stack was sent, replace the one that points into the decoder.
    if (fields.lastIndexOf("stack") % 2 !== 0) hide(object, "stack", Error.prototype.toString.call(object));
    return true;
  },
};

/** Returns an empty error of the built-in class with this name, or null if there is no such class. */
function createError(name: string): Error | null {
  const kind = KINDS.get(name);
  if (kind === undefined) return null;
  const created = withoutStack(() => (name === "AggregateError" ? new kind([] as never) : new kind()));
  for (const key of [...HIDDEN, ...ORIGIN]) Reflect.deleteProperty(created, key as string);
  decoded.add(created);
  return created;
}

/**
 * Whether a property is JavaScriptCore's record of where the error was created. Parsers often overwrite `line` and
 * `column` with their own values. Those are recognized because they differ from the position in the stack trace.
 */
export function isOrigin(value: object, key: string | symbol): boolean {
  if (!ORIGIN.has(key) || decoded.has(value) || !isHidden(value, key as string)) return false;
  return (key !== "line" && key !== "column") || isThrowSite(value, key);
}

/** Whether an object inherits from Error but was built by an ES5-style constructor. It decodes as a real error. */
export function isLegacyError(value: object): boolean {
  const ctor = isError(value) ? undefined : constructorOf(value);
  return ctor !== undefined && !isNative(ctor) && KINDS.has(nativeAncestor(value) ?? "");
}

/** Whether a value is an error whose class a reader can't look up. */
export function isUnknownError(value: unknown): value is Error {
  if (!attempt(() => value instanceof EngineError || (isError(value) && KINDS.has(nativeAncestor(value!) ?? ""))))
    return false;
  if (isBuiltinPrototype(Object.getPrototypeOf(value) as object | null) || customOf(value as Error) !== null)
    return false;
  const ctor = constructorOf(value as Error);
  return ctor === undefined || nameOf(ctor) === undefined;
}

export function isBuiltinPrototype(prototype: object | null): boolean {
  if (prototype === null || isStandardPrototype(prototype) || isCodedPrototype(prototype)) return true;
  const ctor = ownConstructor(prototype);
  // A class that replaces a global one stands for it.
  const isGlobal =
    ctor !== undefined && [kindOf(prototype as Error), "DOMException"].some(name => globalClass(name) === ctor);
  return isGlobal || ctor === EngineQuotaError || isEngineClass(ctor, "DOMException");
}

/** Returns the keys of the data and getters that an error inherits, up to the first prototype for which `isKept`. */
export function inheritedKeys(value: object, isKept: (prototype: object) => boolean = isBuiltinPrototype): string[] {
  const keys = new Set<string>();
  for (let at = Object.getPrototypeOf(value); at !== null && !isKept(at); at = Object.getPrototypeOf(at)) {
    for (const [key, { value: member }] of Object.entries(Object.getOwnPropertyDescriptors(at)))
      if (typeof member !== "function" && key !== "__proto__" && !Object.hasOwn(value, key)) keys.add(key);
  }
  return [...keys];
}

/** Whether `plainErrors` applies, so that an error of an unregistered class is written as a built-in error. */
export function isPlainError(value: object, { plainErrors }: TypeOptions): boolean {
  if (!plainErrors || !(value instanceof EngineError || isError(value))) return false;
  const ctor = isUnknownError(value) ? constructorOf(value) : undefined;
  if (ctor === undefined) return false;
  // Bun's module loading errors lack Error's internal slots, but have getters for the same properties.
  return isError(value) || isNative(ctor) || isLegacyError(value) || accepts(domName, value);
}

/** Whether an error may be replaced by a copy without the parts that can't be encoded. */
export function mayBeCopied(value: unknown): value is Error {
  return isUnknownError(value) || (isError(value) && hasOwnJson(value as Error) && customOf(value as Error) === null);
}

/** Whether a reader may get an error without its `toJSON`. A copy must then hide what that method hides. */
export function losesJson(value: object, options: TypeOptions): boolean {
  if (!options.plainErrors || !("toJSON" in value) || !(value instanceof EngineError || isError(value))) return false;
  const toJSON: unknown = Reflect.get(value, "toJSON");
  if (typeof toJSON !== "function" || toJSON === Reflect.get(EngineError.prototype, "toJSON")) return false;
  return isPlainError(value, options) || (!options.code && mayBeCopied(value));
}

function hasOwnJson(error: Error): boolean {
  return typeof Object.getOwnPropertyDescriptor(error, "toJSON")?.value === "function";
}

/** Returns the inherited `message`, `code` and `name`, which an error would lose if encoded as a built-in error. */
function inheritedFields(value: Error & { readonly code?: unknown }, kind: string, namesErrors: boolean): unknown[] {
  const fields: unknown[] = [];
  if (!Object.hasOwn(value, "message") && value.message !== "") fields.push("message", value.message);
  if (!Object.hasOwn(value, "code") && value.code !== undefined) fields.push("code", value.code);
  const name = namesErrors && value.name === kind ? constructorOf(value)?.name : value.name;
  if (!Object.hasOwn(value, "name") && name) fields.push("name", name);
  return fields;
}

/** Whether this is the prototype of errors with a Node error code, such as ERR_INVALID_ARG_TYPE. Each code has its own. */
export function isCodedPrototype(prototype: object): boolean {
  return !kindOfPrototype.has(prototype) && isPrototypeOfErrorCode(prototype, isStandardPrototype);
}

/** Also accepts the standard error prototypes of other realms, which is where Node.js errors come from under Jest. */
function isStandardPrototype(prototype: object | null): boolean {
  return prototype !== null && (kindOfPrototype.has(prototype) || kindOfOtherContext(prototype) !== undefined);
}

const EngineDOMException = domExceptionClass();
const domName = getterOf<DOMException, string>(EngineDOMException.prototype, "name");
const domMessage = getterOf<DOMException, string>(EngineDOMException.prototype, "message");

/** Gets the built-in DOMException from a thrown instance, because a preload may have replaced the global. */
function domExceptionClass(): typeof DOMException {
  try {
    structuredClone(Symbol());
  } catch (error) {
    const ctor: unknown = (error as Error).constructor;
    if (isEngineClass(ctor, "DOMException")) return ctor as typeof DOMException;
  }
  return DOMException;
}

/** A DOMException: `[name, message]`, plus its stack if it has one. */
export const domException: Composite<DOMException> & Builtin<DOMException> = {
  label: "DOMException",
  mutators: [],
  contents: ({ name, message }) => [name, message],
  text: () => null,
  kind: "composite",
  code: c.EXT_DOM_EXCEPTION,
  prototypes: [EngineDOMException.prototype],
  isInstance: value => accepts(domName, value),
  pairs: false,
  step: () => "",
  fieldsToCreate: 2,
  owns: (value, key) => key === "stack" || isOrigin(value, key) || isPolyfill(EngineDOMException, value),

  fields(value, encoder) {
    const foreign = isPolyfill(EngineDOMException, value);
    const name = foreign ? String(value.name) : domName.call(value);
    const message = foreign ? String(value.message) : domMessage.call(value);
    const stack: unknown = encoder.errorStacks && Object.hasOwn(value, "stack") ? value.stack : undefined;
    return stack === undefined ? [name, message] : [name, message, stack];
  },

  create([name, message]) {
    if (typeof name !== "string" || typeof message !== "string") return null;
    return new (currentClass(EngineDOMException, "toString"))(message, name);
  },

  fill(object, fields) {
    if (fields.length === 3) hide(object, "stack", fields[2]);
    return fields.length <= 3;
  },
};

interface Quota {
  readonly quota?: unknown;
  readonly requested?: unknown;
}

/** Bun lacks the class. Its stand-in lets such an error pass through a Bun process unchanged. */
const EngineQuotaError =
  engineClass<(new (message: string, options: Quota) => DOMException & Quota) | undefined>("QuotaExceededError") ??
  class QuotaExceededError extends EngineDOMException {
    constructor(message: string, { quota, requested }: Quota) {
      super(message, "QuotaExceededError");
      Object.assign(this, { quota: quota ?? null, requested: requested ?? null });
    }
  };

/** Node.js rejects an option that is present but has no value. */
const quotaErrorOf = (message: string, quota: unknown, requested: unknown): DOMException =>
  new EngineQuotaError(message, Object.fromEntries(Object.entries({ quota, requested }).filter(([, n]) => n !== null)));

/** A QuotaExceededError: `[quota, requested]`, followed by the fields of a DOMException. */
export const quotaError: Composite<DOMException & Quota> & Builtin<DOMException & Quota> = {
  ...domException,
  label: "QuotaExceededError",
  contents: ({ message, quota, requested }) => [message, quota, requested],
  code: c.EXT_QUOTA_ERROR,
  prototypes: [EngineQuotaError.prototype],
  isInstance: undefined,
  fieldsToCreate: 4,
  owns: (value, key) => key === "quota" || key === "requested" || domException.owns!(value, key),
  fields: (value, encoder) => [value.quota, value.requested, ...domException.fields(value, encoder)],
  create: ([quota, requested, , message]) =>
    typeof message === "string" ? quotaErrorOf(message, quota, requested) : null,
  fill: (object, fields, decoder) => domException.fill(object, fields.slice(2), decoder),
};

/** Returns an empty error of the value's nearest built-in error class, or null if the value is not an error. */
export function emptyErrorLike(value: object): object | null {
  if (value instanceof EngineQuotaError)
    return quotaErrorOf(value.message, (value as Quota).quota, (value as Quota).requested);
  if (accepts(domName, value))
    return new EngineDOMException(domMessage.call(value as DOMException), domName.call(value as DOMException));
  return isError(value) || value instanceof EngineError ? createError(kindOf(value as Error)) : null;
}

/** Returns the name of the nearest built-in error class in the prototype chain. */
function kindOf(value: Error): string {
  return findInChain(value, at => kindOfPrototype.get(at) ?? kindOfOtherContext(at)) ?? "Error";
}

/** Returns the class name if `prototype` belongs to a built-in error class of another realm. */
function kindOfOtherContext(prototype: object): string | undefined {
  const ctor = ownConstructor(prototype);
  return ctor !== undefined && KINDS.has(ctor.name) && isEngineClass(ctor, ctor.name) ? ctor.name : undefined;
}

function isHidden(value: object, key: string): boolean {
  return Object.getOwnPropertyDescriptor(value, key)?.enumerable === false;
}

function hide(object: object, key: string, value: unknown): void {
  Object.defineProperty(object, key, { value, writable: true, enumerable: false, configurable: true });
}
