import { isMap, isSet } from "node:util/types";
import { attempt } from "../../base/attempt.ts";
import { inspect } from "../../runtime/values/values.ts";
import { nameOf } from "../classes/names.ts";
import { customOf } from "../classes/serializers.ts";
import { constructorOf, nativeAncestor } from "../classes/unsupported-reasons.ts";
import { basePrototypeOf } from "../registry/by-prototype.ts";
import {
  CLASS_HINT,
  CONCEALED_HINT,
  CONSTANT_HINT,
  constantHintOf,
  hintedClassOf,
  isHintKey,
} from "../registry/hints.ts";
import { copyReason } from "../registry/instance-checks.ts";
import { emptyErrorLike, inheritedKeys, isOrigin } from "../types/error.ts";
import { isRawJSON } from "../types/raw-json.ts";
import { OriginalJson, toJsonOf } from "./original-json.ts";
import { describe } from "./unsupported-value.ts";
import { isReference } from "./walk.ts";

/** Maximum number of objects copied per thrown value. Further objects are kept if encodable, otherwise omitted. */
const MAX_COPIES = 100_000;

/** Error properties that hold another thrown value. If that value can't be encoded, a description replaces it. */
const THROWN_KEYS: ReadonlySet<PropertyKey> = new Set(["cause", "error", "suppressed"]);

const OMITTED = Symbol("omitted");

interface TrialEncoder {
  isTrial: boolean;
  encode(value: unknown): unknown;
}

interface CopyOptions {
  /** Whether an unregistered id, date or decimal becomes the string of its `toJSON`, instead of its fields. */
  readonly usesJson: boolean;
  readonly hintsClasses: boolean;
  /** Whether to omit the hints of classes that this process lacks. */
  readonly dropsHints?: boolean;
}

/** Copies one thrown value without the parts that an encoder rejects; see `encodableError`. */
export class ErrorCopier {
  readonly #encoder: TrialEncoder;
  readonly #options: CopyOptions;
  /** Maps originals to copies. Copies start empty and are filled later, so that cycles need no recursion. */
  readonly #copies = new Map<object, object>();
  readonly #encodablePrototypes = new Map<object, boolean>();

  constructor(encoder: TrialEncoder, options: CopyOptions) {
    this.#options = options;
    this.#encoder = encoder;
    encoder.isTrial = true;
  }

  run(thrown: unknown): unknown {
    const root = this.#copyOrDescribe(thrown);
    // The iterator also visits entries that `#fill` adds during the loop.
    for (const [original, copy] of this.#copies) attempt(() => this.#fill(original, copy));
    return root;
  }

  #copyOrDescribe(value: unknown): unknown {
    const copy = this.#copy(value);
    if (copy !== OMITTED) return copy;
    return (
      attempt(() => (toJsonOf(value) === undefined ? inspect(value, { depth: 2 }) : describe(value))) ??
      "a value that cannot be read"
    );
  }

  #copy(value: unknown): unknown {
    if (typeof value !== "object" && typeof value !== "function" && typeof value !== "symbol") return value;
    if (typeof value === "object" && value !== null) {
      const text =
        this.#options.usesJson && !ArrayBuffer.isView(value) ? attempt(() => (value as Date).toJSON()) : undefined;
      if (typeof text === "string" && !(value instanceof Error) && !this.#isEncodable(value)) return text;
      // JSON shows an array's elements even if they are not enumerable.
      if (attempt(() => Array.isArray(value)) && toJsonOf(value) !== undefined && !this.#isEncodable(value))
        return this.#copyJsonOf(value);
      const copy = this.#copies.get(value) ?? attempt(() => this.#createEmpty(value));
      if (copy !== undefined) {
        this.#copies.set(value, copy);
        return copy;
      }
    }
    return this.#isEncodable(value) ? value : OMITTED;
  }

  #copyJsonOf(array: object): unknown {
    const json = attempt(() => toJsonOf(array)!.call(array, ""));
    return toJsonOf(json) === undefined ? this.#copy(json) : OMITTED;
  }

  /** Returns an empty object to copy `value` into, or undefined if `value` can only be kept or omitted whole. */
  #createEmpty(value: object): object | undefined {
    if (this.#copies.size >= MAX_COPIES || isReference(value)) return undefined;
    const isCustom = customOf(value) !== null;
    if (isCustom && this.#isEncodable(value)) return undefined;
    const copy = emptyErrorLike(value) ?? emptyContainerLike(value);
    const prototype = Object.getPrototypeOf(value) as object;
    if (copy === undefined || isCustom || prototype === Object.getPrototypeOf(copy)) return copy;
    const builtIn = Object.getPrototypeOf(copy) as object;
    Object.setPrototypeOf(copy, prototype);
    // The empty copy doesn't show what the original holds.
    const type = constructorOf(value);
    const mayWork = type === undefined || nameOf(type) === undefined || copyReason(value, type, true, false) === null;
    if (mayWork && this.#encodablePrototypes.getOrInsertComputed(prototype, () => this.#isEncodable(copy))) return copy;
    const { EventEmitter } = process.getBuiltinModule("node:events");
    // Don't copy sockets, streams and servers: they reference much of the process, and don't explain the error.
    return value instanceof EventEmitter ? undefined : Object.setPrototypeOf(copy, builtIn);
  }

  #fill(original: object, copy: object): void {
    if (copy instanceof Map) {
      for (const entry of original as Map<unknown, unknown>) {
        const [key, value] = entry.map(item => this.#copy(item));
        if (key !== OMITTED && value !== OMITTED) Map.prototype.set.call(copy, key, value);
      }
    } else if (copy instanceof Set) {
      for (const item of original as Set<unknown>) Set.prototype.add.call(copy, this.#copyOrDescribe(item));
    }
    const isError = copy instanceof Error;
    let isComplete = true;
    for (const key of isError ? errorKeys(original, copy) : Reflect.ownKeys(original)) {
      if (this.#options.dropsHints && isHintKey(key)) continue;
      attempt(() => {
        const wasComplete = isComplete;
        isComplete = false;
        if (this.#copy(key) === OMITTED) return;
        const member: unknown = Reflect.get(original, key);
        // Replace an unencodable array element or error cause with a description. Omit other unencodable properties.
        const isNeeded = Array.isArray(copy) || (isError && THROWN_KEYS.has(key));
        const value = isNeeded ? this.#copyOrDescribe(member) : this.#copy(member);
        if (value === OMITTED || (value === undefined && !Object.hasOwn(original, key))) return;
        const enumerable = Object.prototype.propertyIsEnumerable.call(original, key);
        const configurable = !(Array.isArray(copy) && key === "length");
        Object.defineProperty(copy, key, { value, writable: true, enumerable, configurable });
        isComplete = wasComplete;
      });
    }
    const json =
      toJsonOf(original) === undefined || toJsonOf(original) === toJsonOf(copy)
        ? undefined
        : new OriginalJson(original);
    const concealed = json?.conceal(copy) ?? [];
    if (json?.isExceededBy(copy)) Object.setPrototypeOf(copy, basePrototypeOf(copy) ?? Object.prototype);
    // The methods of other classes may need what was omitted. An error is mostly tested with `instanceof`.
    if (!this.#options.hintsClasses || !(isError || isComplete)) return;
    const hasLostClass = Object.getPrototypeOf(copy) !== Object.getPrototypeOf(original);
    const hinted = hasLostClass ? hintedClassOf(original) : undefined;
    if (hasLostClass && (hinted === undefined || json?.isExceededBy(hinted.type.prototype))) return;
    const addHint = (key: string, value: string | undefined) =>
      value !== undefined && Object.defineProperty(copy, key, { value, configurable: true });
    addHint(CLASS_HINT, hinted?.text);
    if (concealed.length > 0 && toJsonOf(hinted?.type.prototype) === toJsonOf(original))
      addHint(CONCEALED_HINT, JSON.stringify(concealed));
    // Looking up the class has also found its exported constants.
    addHint(CONSTANT_HINT, constantHintOf(original, true));
  }

  #isEncodable(value: unknown): boolean {
    return attempt(() => this.#encoder.encode(value)) !== undefined;
  }
}

function emptyContainerLike(value: object): object | undefined {
  if (Array.isArray(value)) return [];
  if (value instanceof Map || isMap(value)) return new Map();
  if (value instanceof Set || isSet(value)) return new Set();
  return nativeAncestor(value) === null && !isRawJSON(value) ? {} : undefined;
}

/** Returns the keys to copy: the error's own, plus inherited ones that the copy lacks, such as a `status` getter. */
function errorKeys(original: object, copy: object): (string | symbol)[] {
  const own = Reflect.ownKeys(original).filter(key => !isOrigin(original, key));
  return [...own, ...inheritedKeys(original, prototype => Object.prototype.isPrototypeOf.call(prototype, copy))];
}
