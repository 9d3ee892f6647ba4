import { attempt } from "../../base/attempt.ts";
import { shortName } from "../automatic/name.ts";
import { knownNameOf } from "../automatic/names.ts";
import type { Callable } from "../classes/callable.ts";
import { isObject } from "../classes/intrinsics.ts";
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
import { codeSupport } from "../registry/by-code.ts";
import { baseTypeOf } from "../registry/by-prototype.ts";
import { needsAllMembers } from "../registry/extras.ts";
import { isSentByName } from "../registry/select.ts";
import { mayBeCopied } from "../types/error.ts";
import { symbolReason } from "../types/scalars.ts";
import { isBareBuffer } from "../types/views.ts";
import { EncodeError } from "../wire/errors.ts";
import { contentsOf, hiddenKeyOf, isReference, type Parent, typeIn, Walk } from "./walk.ts";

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
  const found = attempt(() => findUnsupported(encoder, root));
  const value = found === undefined ? refused : found.value;
  const path = found?.path ?? "$";
  const reason =
    found?.reason ?? unsupportedReason(value, encoder) ?? "it changes while it is read; encode a copy of it";
  const options = cause === undefined ? undefined : { cause };
  const advice = found?.holder && attempt(() => holderAdvice(found.holder!, value, reason));
  const error = new EncodeError(`${describe(value)} can't be encoded: ${advice ?? reason}`, path, options);
  if (found?.isRepairable === true) repairableErrors.add(error);
  if (found === undefined) removedValueErrors.add(error);
  return error;
}

/** Advises on an instance with an automatic name if its user probably has no control over the refused part. */
function holderAdvice(holder: object, part: unknown, reason: string): string | undefined {
  const type = constructorOf(holder)!;
  const { isInLibrary } = knownNameOf(type)!;
  const convert = conversionAdvice(holder).replace(
    "toJSON();",
    "toJSON(), as JSON.parse(JSON.stringify(value)) does throughout;",
  );
  if (convert === "" && typeof part !== "symbol" && !isInLibrary) return undefined;
  // Only the library could choose another symbol.
  const own = typeof part === "symbol" && isInLibrary ? reason.split(";")[0] : reason;
  return `it belongs to an instance of ${shortName(knownNameOf(type)!)}; ${convert}copy the data that you need from that to a plain object, or call registerSerializer(${type.name || "value.constructor"}, …) on both sides. As for this part, ${own}`;
}

/** Errors whose unsupported value was reached through a non-enumerable property or an error of an unregistered class. */
export const repairableErrors = new WeakSet<EncodeError>();
/** Errors whose value was gone when the encoder searched for its path, because a getter had removed it. */
export const removedValueErrors = new WeakSet<EncodeError>();

/** Converts a TypeError caused by a revoked Proxy to an EncodeError. Returns null for any other cause. */
export function explainRevoked(encoder: EncodeContext, root: unknown, cause: TypeError): EncodeError | null {
  const found = attempt(() => findUnsupported(encoder, root));
  return found !== undefined && isRevoked(found.value) ? explainUnsupported(encoder, root, found.value, cause) : null;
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

interface Found {
  readonly value: unknown;
  readonly path: string;
  readonly reason: string | null;
  readonly isRepairable: boolean;
  /** The outermost instance with an automatic name that contains the value, preferably a library's. */
  readonly holder: object | undefined;
}

const CYCLE = "its own arguments contain it; return them as the state of the reduce method: [build, args, state]";

const CYCLE_IN_TREE = "it contains itself, which `identity: false` does not allow; remove that option, or the cycle";

const LATE_BUFFER = "an earlier view has written its bytes without its class or properties; put it before its views";

/** Searches `root` for the first unsupported value. Returns undefined if it is gone, and throws if a getter does. */
function findUnsupported(encoder: EncodeContext, root: unknown): Found | undefined {
  const seen = new Set<unknown>();
  const viewed = new Set<unknown>();
  const walk = new Walk(root);
  do {
    const { value, parents } = walk;
    if (unsupportedReason(value, encoder) !== null) return foundAt(walk, encoder);
    if (!isObject(value) || isReference(value)) continue;
    if (seen.has(value)) {
      if (!encoder.identity && isCycleInTree(parents, value)) return foundAt(walk, encoder, CYCLE_IN_TREE);
      if (parents.some(({ object, contents, index }) => object === value && index < contents[0]!.needed))
        return foundAt(walk, encoder, CYCLE);
      continue;
    }
    seen.add(value);
    if (viewed.has(value) && !isBareBuffer(value as ArrayBuffer)) return foundAt(walk, encoder, LATE_BUFFER);
    if (ArrayBuffer.isView(value)) viewed.add(value.buffer);
    walk.enter(contentsOf(value, encoder));
  } while (walk.next());
  return undefined;
}

function foundAt(walk: Walk, encoder: EncodeContext, reason: string | null = null): Found {
  const { value, parents } = walk;
  const isRepairable =
    mayBeCopied(value) || parents.some(parent => hiddenKeyOf(parent) !== undefined || mayBeCopied(parent.object));
  const holders = parents.map(({ object }) => object).filter(object => isExportedInstance(object, encoder));
  const holder = holders.find(object => knownNameOf(constructorOf(object)!)!.isInLibrary) ?? holders[0];
  return { value, path: walk.path(), reason, isRepairable, holder };
}

function isExportedInstance(object: object, encoder: EncodeContext): boolean {
  if (typeof object !== "object" || encoder.code || !needsAllMembers(object, encoder)) return false;
  const type = constructorOf(object)!;
  return nameOf(type) === undefined && knownNameOf(type) !== undefined;
}

/** Whether `value` is one of its own ancestors, and not inside a function, where objects always keep their identity. */
function isCycleInTree(parents: readonly Parent[], value: unknown): boolean {
  return parents.some(({ object }) => object === value) && !parents.some(({ object }) => typeof object === "function");
}
