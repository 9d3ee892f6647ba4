import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { PutOptions } from "../options.ts";

/** A condition under which an object gets its name: see `plasmid_put_if`. */
export interface PutCondition {
  /** The name is bound to this object, or to none. */
  readonly owner: ObjectRef | undefined;
  /** It is not bound to none. Default: false. */
  readonly isBound?: boolean;
  /** The token of a shared structure; 0: only the name counts. */
  readonly structure: number;
  /** This 64-bit word of it is at most `most`. */
  readonly word: number;
  readonly most: number;
}

/** The condition that the name still has this object, or still has none. */
export function stillBoundTo(owner: ObjectRef | undefined): PutCondition {
  return { owner, isBound: owner !== undefined, structure: 0, word: 0, most: 0 };
}

/** A condition that never holds. */
export const NEVER: PutCondition = { ...stillBoundTo(undefined), isBound: true };

/** An internal option of `putAsync` with `replace`. It is a symbol, so that the options of a program cannot have it by accident. */
export const CONDITION: unique symbol = Symbol("condition");

export interface ConditionalPutOptions extends PutOptions {
  /** Called before each attempt, because the name may get another object while the put waits. */
  readonly [CONDITION]?: (() => PutCondition) | undefined;
}

/** Gives the next put or seal a condition, if there is one. */
export function setCondition(segment: Segment, condition: PutCondition | undefined): void {
  if (condition === undefined) return;
  const { owner, isBound, structure, word, most } = condition;
  const { slot = 0, a = 0, b = 0, c = 0, d = 0 } = owner ?? {};
  segment.core.plasmid_put_if(segment.at, structure, word, most, isBound ? 1 : 0, slot, a, b, c, d);
}
