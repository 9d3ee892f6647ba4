import { attempt } from "../../base/attempt.ts";
import { shortName } from "../automatic/name.ts";
import { knownNameOf } from "../automatic/names.ts";
import type { Callable } from "../classes/callable.ts";
import { nameOf } from "../classes/names.ts";
import {
  constructorOf,
  conversionAdvice,
  functionReason,
  isRevoked,
  prototypeReason,
  REVOKED,
  UnsupportedValue,
} from "../classes/unsupported-reasons.ts";
import type { EncodeContext } from "../context.ts";
import type { Composite, Leaf } from "../extension.ts";
import { codeSupport } from "../registry/by-code.ts";
import { baseTypeOf } from "../registry/by-prototype.ts";
import { needsAllMembers } from "../registry/extras.ts";
import { isPlain, isSentByName, typeOf } from "../registry/select.ts";
import { hiddenAt } from "../registry/with-extras.ts";
import { membersOf } from "../types/collections.ts";
import { isUnknownError } from "../types/error.ts";
import { symbolReason } from "../types/scalars.ts";
import { isSparse, sparseArray } from "../types/sparse-array.ts";
import { isBareBuffer } from "../types/views.ts";
import { REFERENCE_MARK } from "../wire/constants.ts";
import { EncodeError } from "../wire/errors.ts";
import { elementStep, formatPath, memberStep, type Step } from "../wire/path.ts";

/**
 * Builds the EncodeError for a rejected value. Tracking paths would slow down every value, so this finds the path
 * afterwards, by searching `root` in encoding order for the first unsupported value.
 */
export function explainUnsupported(
  encoder: EncodeContext,
  root: unknown,
  refused: unknown,
  cause?: unknown,
): EncodeError {
  const found = findUnsupported(encoder, root);
  const value = found === null ? refused : found.value;
  const path = found === null ? "$" : formatPath(found.steps);
  const reason =
    found?.reason ?? unsupportedReason(value, encoder) ?? "it changes while it is read; encode a copy of it";
  const options = cause === undefined ? undefined : { cause };
  const advice = found?.holder && attempt(() => holderAdvice(found.holder!, value));
  const error = new EncodeError(`${describe(value)} can't be encoded: ${advice ?? ""}${reason}`, path, options);
  if (found?.isRepairable === true) repairableErrors.add(error);
  if (found === null) removedValueErrors.add(error);
  return error;
}

/** Advises on an instance with an automatic name if its user probably has no control over the refused part. */
function holderAdvice(holder: object, part: unknown): string | undefined {
  const type = constructorOf(holder)!;
  const convert = conversionAdvice(holder);
  if (convert === "" && typeof part !== "symbol" && !knownNameOf(type)!.isInLibrary) return undefined;
  return `it belongs to an instance of ${shortName(knownNameOf(type)!)}; ${convert}copy the data that you need from that to a plain object, or call registerSerializer(${type.name || "value.constructor"}, …) on both sides. As for this part, `;
}

/** Errors whose unsupported value was reached through a non-enumerable property or an error of an unregistered class. */
export const repairableErrors = new WeakSet<EncodeError>();
/** Errors whose value was gone when the encoder searched for its path, because a getter had removed it. */
export const removedValueErrors = new WeakSet<EncodeError>();

/** Converts a TypeError caused by a revoked Proxy to an EncodeError. Returns null for any other cause. */
export function explainRevoked(encoder: EncodeContext, root: unknown, cause: TypeError): EncodeError | null {
  const found = findUnsupported(encoder, root);
  return found !== null && isRevoked(found.value) ? explainUnsupported(encoder, root, found.value, cause) : null;
}

/** Explains why a value can't be encoded, or returns null. Doesn't check its children. */
export function unsupportedReason(value: unknown, encoder: EncodeContext): string | null {
  if (isRevoked(value)) return REVOKED;
  if (typeof value === "function") return unsupportedFunctionReason(value as Callable, encoder);
  if (typeof value === "symbol") return symbolReason(value);
  if (typeof value !== "object" || value === null) return null;
  if (!Array.isArray(value) && isReference(value)) {
    return encoder.acceptReferences
      ? null
      : "a ref is valid only in its store; put it into a store, or send the string from ref.export()";
  }
  try {
    const type = typeIn(value, encoder);
    if (type === null) return null;
    if (type.kind === "leaf") return type.unsupportedReason(value, encoder);
    const wrapped = type.fields(value, encoder)[0] as object;
    const base = type.wraps === true ? baseTypeOf(wrapped) : null;
    if (base?.kind === "leaf") return base.unsupportedReason(wrapped, encoder);
    base?.fields(wrapped, encoder);
    return null;
  } catch (error) {
    if (error instanceof UnsupportedValue) return error.message;
    return (
      prototypeReason(value) ??
      "it has the prototype of this class, but not its data; copy its properties to a plain object"
    );
  }
}

function unsupportedFunctionReason(fn: Callable, encoder: EncodeContext): string | null {
  if (nameOf(fn) !== undefined || isSentByName(fn, encoder)) return null;
  if (!encoder.code) return functionReason(fn, encoder.advice?.code, encoder.automatic.reason(fn));
  const { codeType, unsupportedCode } = codeSupport();
  const reason = unsupportedCode(fn);
  if (reason !== null) return reason;
  try {
    codeType(fn).fields(fn, encoder);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** A value's children in encoding order, and how to format their path segments. */
export interface Contents {
  readonly step: Step;
  /** Returns the key if the child at `index` is a non-enumerable property, which may be omitted. */
  readonly hiddenAt?: (index: number) => unknown;
  /** Number of leading children needed to create the object. These must not refer back to it. */
  readonly needed: number;
  readonly children: readonly unknown[];
}

/**
 * Returns a value's children. A value with extras (a subclass, an integrity level or added properties) has several
 * entries, innermost first.
 */
export function contentsOf(value: object, encoder: EncodeContext): Contents[] {
  const type = typeIn(value, encoder);
  if (type?.kind !== "composite" || type.wraps !== true) return fieldsOf(type, value, encoder);
  const extras = type.fields(value, encoder);
  return [
    ...fieldsOf(baseTypeOf(extras[0] as object), extras[0] as object, encoder),
    {
      step: (i, key) => type.step(i + 1, key),
      needed: 0,
      children: extras.slice(1),
      hiddenAt: needsAllMembers(value, encoder) ? undefined : i => hiddenAt(extras, i + 1),
    },
  ];
}

function fieldsOf(type: Leaf | Composite | null, value: object, encoder: EncodeContext): Contents[] {
  if (type?.kind === "leaf") return [];
  if (type !== null) return [{ step: type.step, needed: type.fieldsToCreate, children: type.fields(value, encoder) }];
  if (!Array.isArray(value))
    return [{ step: memberStep, needed: 0, children: membersOf(value as Record<string, unknown>) }];
  if (!isSparse(value)) return [{ step: elementStep, needed: 0, children: value }];
  return [{ step: sparseArray.step, needed: 0, children: sparseArray.fields(value, encoder) }];
}

function typeIn(value: object, encoder: EncodeContext): Leaf | Composite | null {
  const prototype = Object.getPrototypeOf(value) as object | null;
  return isPlain(value, prototype, encoder) ? null : typeOf(value, prototype, encoder);
}

/** Describes a value in a few words. */
export function describe(value: unknown): string {
  if (isRevoked(value)) return "a revoked Proxy";
  if (typeof value === "function") return value.name === "" ? "a function" : `function ${value.name}`;
  if (typeof value === "symbol") return String(value);
  if (typeof value !== "object" || value === null) return `a ${typeof value}`;
  const tag = Object.prototype.toString.call(value).slice(8, -1);
  const name: unknown = attempt(() => value.constructor?.name);
  const type = typeof name === "string" && name !== "" && name !== "Object" ? name : tag;
  return type === "Object" ? "an object" : `${type} object`;
}

interface Visit extends Contents {
  readonly object: unknown;
  next: number;
}

interface Found {
  readonly value: unknown;
  readonly steps: string[];
  readonly reason: string | null;
  readonly isRepairable: boolean;
  /** The outermost instance with an automatic name that contains the value. */
  readonly holder: object | undefined;
}

const CYCLE = "its own arguments contain it; return them as the state of the reduce method: [build, args, state]";

const CYCLE_IN_TREE = "it contains itself, which `identity: false` does not allow; remove that option, or the cycle";

/** Searches `root` for the first unsupported value. Returns null if a getter throws or the value is gone. */
function findUnsupported(encoder: EncodeContext, root: unknown): Found | null {
  return attempt(() => walk(encoder, root)) ?? null;
}

/** Returns the path of the first object that passes `test`, or that of `root` if there is none. */
export function pathOfFirst(encoder: EncodeContext, root: unknown, test: (object: object) => boolean): string {
  return formatPath(attempt(() => walk(encoder, root, test))?.steps ?? []);
}

const LATE_BUFFER =
  "an earlier view has written its bytes without its class, lock or properties; put it before its views";

function walk(encoder: EncodeContext, root: unknown, test?: (object: object) => boolean): Found | null {
  const seen = new Set<unknown>();
  const viewed = new Set<unknown>();
  const stack: Visit[][] = [[{ object: null, step: () => "", needed: 0, children: [root], next: 0 }]];
  for (let top = stack.at(-1); top !== undefined; top = stack.at(-1)) {
    const visit = top[0];
    if (visit === undefined) {
      stack.pop();
      continue;
    }
    if (!(visit.next < visit.children.length)) {
      top.shift();
      continue;
    }
    const child = visit.children[visit.next++];
    const found = (reason: string | null): Found => {
      const isRepairable = isUnknownError(child) || stack.some(mayOmitChild);
      const holders = stack
        .map(([visit]) => visit?.object)
        .filter(object => typeof object === "object" && object !== null);
      const holder = holders.find(object => needsAllMembers(object, encoder));
      return { value: child, steps: stack.map(stepOf), reason, isRepairable, holder };
    };
    if (unsupportedReason(child, encoder) !== null) return found(null);
    const isObject = (typeof child === "object" && child !== null) || typeof child === "function";
    if (!isObject || isReference(child)) continue;
    if (seen.has(child)) {
      if (!encoder.identity && isCycleInTree(stack, child)) return found(CYCLE_IN_TREE);
      if (!stack.some(([outer]) => outer?.object === child && outer.next <= outer.needed)) continue;
      return found(CYCLE);
    }
    if (test?.(child)) return found(null);
    seen.add(child);
    if (viewed.has(child) && !isBareBuffer(child as ArrayBuffer)) {
      return found(LATE_BUFFER);
    }
    if (ArrayBuffer.isView(child)) viewed.add(child.buffer);
    stack.push(contentsOf(child, encoder).map(contents => ({ ...contents, object: child, next: 0 })));
  }
  return null;
}

/** Whether `child` is one of its own ancestors, and not inside a function, where objects always keep their identity. */
function isCycleInTree(stack: readonly Visit[][], child: unknown): boolean {
  const ancestors = stack.map(([visit]) => visit?.object);
  return ancestors.includes(child) && !ancestors.some(object => typeof object === "function");
}

function mayOmitChild([visit]: Visit[]): boolean {
  return visit?.hiddenAt?.(visit.next - 1) !== undefined || isUnknownError(visit?.object);
}

function stepOf([visit]: Visit[]): string {
  const { step, next, children } = visit as Visit;
  return step(next - 1, children[next - 2]);
}

export function isReference(value: object): boolean {
  return (value as { [REFERENCE_MARK]?: unknown })[REFERENCE_MARK] === true;
}
