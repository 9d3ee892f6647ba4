import { IfFlag } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { NO_REF, type ObjectRef } from "../../object/ref.ts";
import type { Pointer } from "../../runtime/core/ffi.ts";
import type { PutOptions } from "../options.ts";
import type { Refs } from "../refs.ts";

/** A precondition for binding an object's name; see `plasmid_put_if`. */
export interface PutCondition {
  /** The name must be bound to this object, or be unbound. */
  readonly owner: ObjectRef | undefined;
  /** If true, an unbound name fails the condition. Default: false. */
  readonly isBound?: boolean;
  /** If true, the object is the name's next version; see `PLASMID_IF_UPDATE`. Default: false. */
  readonly isUpdate?: boolean;
  /** Identifies a shared structure whose `word` is checked too, or is 0 if only the name is checked. */
  readonly structure: number;
  /** Index of a 64-bit word in that structure. The condition fails if the word's value exceeds `max`. */
  readonly word: number;
  readonly max: number;
  /** Called before and between the steps of long work on the value's parts, like a merge. Throw to stop the put. */
  readonly onLongWork?: () => void;
}

/** Requires that the name is still bound to `owner`, or still unbound if `owner` is undefined. */
export function stillBoundTo(owner: ObjectRef | undefined): PutCondition {
  return { owner, isBound: owner !== undefined, structure: 0, word: 0, max: 0 };
}

/** Like `stillBoundTo`, for the version that follows `owner`. */
export function updateOf(owner: ObjectRef | undefined): PutCondition {
  return { owner, isBound: owner !== undefined, isUpdate: true, structure: 0, word: 0, max: 0 };
}

/** A condition that never holds. */
export const NEVER: PutCondition = { ...stillBoundTo(undefined), isBound: true };

/** Key of an internal `putAsync` option that makes `replace` conditional. A symbol, so it can't be set by accident. */
export const CONDITION: unique symbol = Symbol("condition");

export interface ConditionalPutOptions extends PutOptions {
  /** Called before each attempt, because the name may be rebound while the put waits. */
  readonly [CONDITION]?: (() => PutCondition | undefined) | undefined;
}

/** Attaches the condition, if any, to the next put or seal. */
export function setCondition(segment: Segment, condition: PutCondition | undefined): void {
  if (condition === undefined) return;
  const { owner, isBound, isUpdate, structure, word, max } = condition;
  const flags = (isBound ? IfFlag.BOUND : 0) | (isUpdate ? IfFlag.UPDATE : 0);
  segment.byRef.putIf(structure, word, max, flags, owner ?? NO_REF);
}

/** Makes one attempt to store an array of `plasmid_item`s under the condition, if any. Returns the core's code. */
export function putItems(segment: Segment, items: Pointer | Uint32Array, count: number, onlyIf?: PutCondition): number {
  setCondition(segment, onlyIf);
  return segment.core.plasmid_put_many(segment.at, items, count);
}

/** The error for a code of `putItems`. The core's detail message names the contained ref, if one was the cause. */
export function putFailure(segment: Segment, code: number, name?: string): Error {
  return segment.failure(code, name === undefined ? undefined : JSON.stringify(name), true);
}

/** An update must not evict the version that it is based on. The core ensures that only for the conditional put. */
export function holdPrevious(refs: Refs, condition: PutCondition | undefined): ObjectRef | undefined {
  return condition?.isUpdate && condition.owner ? refs.tryHold(condition.owner) : undefined;
}
