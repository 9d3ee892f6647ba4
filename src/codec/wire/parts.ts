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
}

/** Returns the reference table with which a message that this thread has encoded can be decoded again. */
export function withPartValues(references: readonly object[]): readonly object[] {
  return references.map(ref => {
    if (!(ref instanceof Part)) return ref;
    return (require("../../base/steps.ts") as typeof import("../../base/steps.ts")).runSteps(ref.build());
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
