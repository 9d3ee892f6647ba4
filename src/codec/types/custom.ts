import { attempt } from "../../base/attempt.ts";
import { isNative } from "../../runtime/values/is-native.ts";
import type { Callable } from "../classes/callable.ts";
import { engineClassName, formDataOf, isSafeBuilder } from "../classes/engine-classes.ts";
import { nameOf } from "../classes/names.ts";
import { OpaqueName, OpaqueValue } from "../classes/opaque.ts";
import {
  type Class,
  customOf,
  DECODES_LAZILY,
  REDUCE,
  RESTORE,
  serializerOf,
  VIEW_FIELDS,
  type ViewFields,
} from "../classes/serializers.ts";
import { constructorOf, UnsupportedValue } from "../classes/unsupported-reasons.ts";
import type { EncodeContext } from "../context.ts";
import { type Composite, fixedFields } from "../extension.ts";
import * as c from "../wire/constants.ts";
import { REDUCE_FOR_STORE } from "../wire/parts.ts";
import type { Step } from "../wire/path.ts";
import { checkInheritedReducer, checkInheritedSerializer } from "./inherited-custom.ts";
import { keepFields } from "./instance.ts";
import { setProperty } from "./property.ts";

const reduceStep: Step = index => `.reduce()[${index}]`;
const serializeStep: Step = index => (index === 0 ? ".constructor" : ".serialize()");

let built = 0;

/** Counts the objects built by reduce functions and serializers, so callers can tell if a decode ran user code. */
export function builtObjects(): number {
  return built;
}

let foreign: WeakSet<object> | undefined;

/** Starts recording the objects that the application's builders and serializers return, for `isForeign`. */
export function recordForeignObjects(): void {
  foreign ??= new WeakSet();
}

/** Whether a decoded object came from code outside this package. It may be, or refer to, one that existed before. */
export function isForeign(object: object): boolean {
  return foreign?.has(object) === true;
}

/** Records that a decoded value includes an object that existed before, which must be neither copied nor frozen. */
export function markForeign(object: object): object {
  built++;
  foreign?.add(object);
  return object;
}

export function isOwnBuilder(build: Callable): boolean {
  // Arrow tables are built by the application's library.
  return (
    engineClassName(build) !== undefined || /^plasmid-store\/(collections|tensor)$/.test(nameOf(build)?.module ?? "")
  );
}

/**
 * The result of an object's reduce method: `[build, args]` or `[build, args, state]`. Only the state may refer back to
 * the object.
 */
export const reduced: Composite = {
  kind: "composite",
  code: c.EXT_REDUCED,
  prototypes: [],
  pairs: false,
  step: reduceStep,
  isCustom: true,
  fieldsToCreate: 2,

  fields(value, encoder) {
    const result = callUser("reduce", () =>
      encoder.destination !== null && REDUCE_FOR_STORE in value
        ? (value[REDUCE_FOR_STORE] as (encoder: EncodeContext) => unknown)(encoder)
        : (value as Record<typeof REDUCE, () => unknown>)[REDUCE](),
    );
    const problem = describeInvalid(result);
    if (problem !== null)
      throw new UnsupportedValue(`its reduce method returned ${problem}; return [build, args] or [build, args, state]`);
    const fields = result as readonly unknown[];
    checkBuilder(fields[0] as Callable, encoder);
    checkInheritedReducer(value, fields[0] as Callable, fields[1] as unknown[], encoder);
    return fields[2] === undefined ? [fields[0], fields[1]] : fields;
  },

  create(fields, decoder) {
    const [build, args] = fields;
    if (!Array.isArray(args)) return null;
    if (build instanceof OpaqueName) return new OpaqueValue(c.EXT_REDUCED, build, [build, args]);
    if (typeof build !== "function") return null;
    if (!isSafeBuilder(build as Callable)) return null;
    if (!decoder.mayCall(build))
      throw new Error(`the message calls ${build.name}, which no reducer of its module returns`);
    built++;
    const object = isClass(build as Callable)
      ? (Reflect.construct(build, DECODES_LAZILY in build ? [args[0], decoder.options ?? {}] : args) as unknown)
      : (build as (...args: unknown[]) => unknown)(...args);
    const value: { [VIEW_FIELDS]?(): ViewFields[] } = expectObject(object, build.name || "the build function");
    if (decoder.options?.rebuild !== undefined && DECODES_LAZILY in build) return decoder.options.rebuild(value);
    if (foreign !== undefined && !isOwnBuilder(build as Callable)) foreign.add(value);
    if (decoder.views === null) return value;
    if (VIEW_FIELDS in value) for (const fields of value[VIEW_FIELDS]!()) decoder.views.fields.push(fields);
    else decoder.views.ranUserCode = true;
    return value;
  },

  fill(object, fields) {
    if (object instanceof OpaqueValue) return keepFields(object, fields);
    if (fields.length === 2) return true;
    if (fields.length !== 3) return false;
    const state = fields[2];
    const restore = (object as { [RESTORE]?: unknown })[RESTORE];
    if (typeof restore === "function") restore.call(object, state);
    else if (typeof state === "object" && state !== null) {
      for (const [key, value] of Object.entries(state)) setState(object as Record<string, unknown>, key, value);
    } else throw new Error(`its state is not an object; give its class a method Symbol.for("plasmid.restore")`);
    return true;
  },
};

/** Assigns a state property. Defines an own property instead if the class has only a getter with that name. */
function setState(object: Record<string, unknown>, key: string, value: unknown): void {
  if (!(key in object) && Object.isExtensible(object)) {
    setProperty(object, key, value);
    return;
  }
  if (key !== "__proto__" && Reflect.set(object, key, value)) return;
  if (Reflect.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true })) return;
  if (Object.hasOwn(object, key) && Object.is(object[key], value)) return;
  throw new Error(
    `its state has the property ${JSON.stringify(key)}, which cannot be set; give its class a method Symbol.for("plasmid.restore")`,
  );
}

/** The result of a class's serializer: `[class, data]`. */
export const serialized: Composite = {
  ...fixedFields(c.EXT_SERIALIZED, 2, serializeStep),
  prototypes: [],
  isCustom: true,

  fields(value, encoder) {
    const custom = customOf(value);
    if (custom === null || custom === REDUCE) throw new UnsupportedValue("its class changed while it was encoded");
    const own = constructorOf(value);
    const type = own !== undefined && nameOf(own) !== undefined ? own : custom.type;
    if (own !== custom.type && own !== undefined)
      checkInheritedSerializer(value, own, custom, type as Callable, encoder);
    return [type, callUser("serialize", () => custom.serializer.serialize(value))];
  },

  create([type, data], decoder) {
    if (type instanceof OpaqueName) return new OpaqueValue(c.EXT_SERIALIZED, type, [type, data]);
    if (typeof type !== "function" || !decoder.mayCall(type)) return null;
    const serializer = serializerOf(type as Callable);
    if (serializer === undefined) {
      throw new Error(`class ${type.name} has no serializer here; registerSerializer(${type.name}, …) before decoding`);
    }
    built++;
    if (decoder.views !== null) decoder.views.ranUserCode = true;
    const value = expectObject(serializer.deserialize(data, type as Class), "deserialize");
    foreign?.add(value);
    return value;
  },
};

/** Refuses a builder with an automatic name that a reader would not call. */
function checkBuilder(build: Callable, { code, automatic }: EncodeContext): void {
  if (code || nameOf(build) !== undefined || automatic.nameOf(build)?.isBuilder() !== false) return;
  throw new UnsupportedValue(
    `its reduce method returns ${build.name || "a function"}, which a reader calls only if it is registered, or is exported with this class and named in the reducer, as in "return [build, args]"; do that, or register() it on both sides`,
  );
}

/** Describes a wrong result of a reduce method; null if it is valid. */
function describeInvalid(result: unknown): string | null {
  if (!Array.isArray(result)) return result === null ? "null" : `a non-array (${typeof result})`;
  if (result.length < 2 || result.length > 3) return `an array of length ${result.length}`;
  if (typeof result[0] !== "function") return "a builder that is not a function or class";
  return Array.isArray(result[1]) ? null : "arguments that are not an array";
}

/** Calls a user-supplied function. An exception becomes the `cause` of an EncodeError. */
function callUser(name: string, fn: () => unknown): unknown {
  try {
    return fn();
  } catch (error) {
    const thrown = error instanceof Error ? error : "a non-Error value";
    throw new UnsupportedValue(`its ${name} throws ${thrown}; see the cause`, { cause: error });
  }
}

function expectObject(value: unknown, source: string): object {
  if ((typeof value === "object" && value !== null) || typeof value === "function") return value;
  throw new Error(
    `${source} returned ${value === null ? "null" : `a value of type ${typeof value}`}; it must return an object`,
  );
}

const classes = new WeakMap<Callable, boolean>();

/** Whether a callable must be invoked with `new`. ES5-style constructor functions are called without it. */
function isClass(callable: Callable): boolean {
  return classes.getOrInsertComputed(callable, needsNew);
}

function needsNew(callable: Callable): boolean {
  if (/^class\b/.test(Function.prototype.toString.call(callable))) return true;
  // Test whether the callable is a constructor without running it, by passing it only as `new.target`.
  return isNative(callable) && attempt(() => Reflect.construct(Object, [], callable)) !== undefined;
}

export const formData: Composite = {
  ...reduced,
  fields: value => [formDataOf, [[...(value as Iterable<unknown>)]]],
};

/** File type tests, in the order of the constants `UV_DIRENT_FILE` (1) to `UV_DIRENT_BLOCK`. */
const DIRENT_KINDS = [
  "isFile",
  "isDirectory",
  "isSymbolicLink",
  "isFIFO",
  "isSocket",
  "isCharacterDevice",
  "isBlockDevice",
] as const;

type DirentLike = Readonly<Record<(typeof DIRENT_KINDS)[number], () => boolean>> & Readonly<Record<string, unknown>>;
type DirentClass = new (name: unknown, kind: number, path: unknown) => DirentLike;

/** An `fs.Dirent`, encoded as a constructor call plus added properties, because its file type is not a property. */
export const dirent: Composite = {
  ...reduced,

  fields(value) {
    const entry = value as DirentLike;
    const build = entry.constructor as unknown as DirentClass;
    const args = [entry.name, DIRENT_KINDS.findIndex(is => entry[is]()) + 1, entry.parentPath] as const;
    const plain = new build(...args);
    const state = Object.entries(entry).filter(([key, member]) => member !== plain[key]);
    return state.length === 0 ? [build, args] : [build, args, Object.fromEntries(state)];
  },
};
