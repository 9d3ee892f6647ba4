import { REFERENCE_MARK } from "./constants.ts";

/**
 * A piece of a value that a store keeps in an object of its own, so that several values can share it. The encoder
 * writes it as a reference, and readers get the result of `build` in its place.
 */
export abstract class Part {
  get [REFERENCE_MARK](): boolean {
    return true;
  }

  /**
   * Returns the immutable value of the part, yielding between the steps of long work. A store recognizes a value that it
   * has already stored or read by its identity.
   */
  abstract build(): Generator<void, object>;

  /** The result of `build`, if that takes no work. A store that has this value need not call `store`. */
  get stored(): object | undefined {
    return undefined;
  }

  /**
   * Puts the value of the part, and returns it. If the store lacks the room, it may put others and return a
   * `Substitute`. Yields undefined before long work, and between its steps.
   */
  abstract store(target: PartTarget): Steps<object>;
}

/** Work that a store drives. It yields undefined, and whatever the methods of `PartTarget` yield. */
export type Steps<T> = Generator<unknown, T, unknown>;

/** How long the put of a part waits for space: not at all, while garbage is being collected, or as the whole put does. */
export type Wait = "none" | "brief" | "full";

/** The store, as a `Part` sees it. It retains the objects of the parts until their container is stored. */
export interface PartTarget {
  /** Retains the object that has this value. Returns false if the store has none. */
  hold(value: object): boolean;
  /** Like `hold`, but stores a missing value. Returns false if that doesn't fit; with "full", it throws instead. */
  put(value: object, wait: Wait): Steps<boolean>;
  release(value: object): void;
  /**
   * Call before storing something that the value can do without. If the rest of the value then lacks room, the put is
   * repeated, and this returns false.
   */
  allowsOptional(): boolean;
  /** Returns the bytes that are free or evictable, in any number of ranges. */
  room(): number;
}

/** Stands for a part in the property `parts` of an object: `values` take its place, and the object gets `properties`. */
export class Substitute {
  constructor(
    readonly values: readonly object[],
    readonly properties: object,
  ) {}
}

/** Returns the reference table with which a message that this thread has encoded can be decoded again. */
export function withPartValues(references: readonly object[]): readonly object[] {
  return references.map(ref => {
    if (!(ref instanceof Part)) return ref;
    return (require("../../base/async/steps.ts") as typeof import("../../base/async/steps.ts")).runSteps(ref.build());
  });
}

/** The store that an encoder writes for. */
export interface Destination {
  /** Identifies the store on this machine. */
  readonly store: string;
  /** Whether the store's readers understand format 3. Otherwise, a value must have no parts. */
  readonly allowsEnvelope: boolean;
}

/** What a store adds to the options of its decoder. */
export interface FromStore {
  /** See `Destination.store`. */
  readonly store?: string;
}

/**
 * Key of a method that replaces `REDUCE` when the value is put into a store. It receives the `EncodeContext`, and its
 * result may contain `Part`s.
 */
export const REDUCE_FOR_STORE: unique symbol = Symbol("reduceForStore");

/**
 * Key of a method of an immutable value that was derived from its argument. If it has the same parts, the method returns a
 * function that creates the value again, exactly as reading it from the store would.
 */
export const RECREATE: unique symbol = Symbol("recreate");

export interface Recreatable {
  [RECREATE]?(old: unknown): (() => unknown) | undefined;
}
