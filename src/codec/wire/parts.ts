import { REFERENCE_MARK } from "./constants.ts";

/**
 * A piece of a value that a store keeps in an object of its own, so that several values can share it. The encoder
 * writes it as a reference, and readers get the result of `build` in its place.
 */
export abstract class Part {
  /** The approximate size of its value. */
  abstract readonly byteLength: number;
  /** The values of the parts whose memory it reads. */
  abstract readonly sources: readonly object[];

  get [REFERENCE_MARK](): boolean {
    return true;
  }

  /**
   * Returns the immutable value of the part, yielding between the steps of long work. A store recognizes a value that it
   * has already stored or read by its identity.
   */
  abstract build(): Generator<void, object>;

  /** The result of `build`, if it is already available. A store that holds this value can skip calling `store`. */
  get stored(): object | undefined {
    return undefined;
  }

  /**
   * Stores the part's value and returns it. If it doesn't fit, the method may store other values instead and return a
   * `Substitute` for them. Yields undefined before starting long work, and between the steps of that work.
   */
  abstract store(target: PartTarget): Steps<object>;

  /** Returns what a deferred put stores in its place, because this part may read memory that is released meanwhile. */
  abstract split(): BuiltPart[];
}

/** A part whose value is available. */
export interface BuiltPart extends Part {
  readonly stored: object;
  /** Returns an equal part over memory that no lease can release. That may be the same part. */
  copy(): BuiltPart;
}

/** A generator that the store runs to completion. It yields undefined, and whatever `PartTarget`'s methods yield. */
export type Steps<T> = Generator<unknown, T, unknown>;

/** How long storing a part waits for space. "brief": only for garbage collection. "full": as the enclosing put does. */
export type Wait = "none" | "brief" | "full";

/** The store, as a `Part` sees it. It retains the objects of the parts until their container is stored. */
export interface PartTarget {
  /** Whether values may contain `Gathered` bytes, which must be put without waiting. True only in an update. */
  readonly acceptsRanges: boolean;
  /** Retains the object that has this value. Returns false if the store has none. */
  hold(value: object): boolean;
  /** Like `hold`, but stores a missing value. Returns false if that doesn't fit; with "full", it throws instead. */
  put(value: object, wait: Wait): Steps<boolean>;
  release(value: object): void;
  /**
   * Call before storing optional data, and skip that data if the result is false. If optional data leaves no room for
   * the rest of the value, the put is retried, and this method returns false during the retry.
   */
  allowsOptional(): boolean;
  /** Reports that optional data was skipped for lack of room. */
  onPostponed(): void;
  /** Returns the total free or evictable bytes, which need not be contiguous. */
  room(): number;
}

/** Ranges of other arrays, which a store copies into one buffer of a part. It is read as a Uint8Array. */
export class Gathered {
  constructor(
    readonly sources: readonly Uint8Array[],
    /** For each range: the index of its source, its start and its length. */
    readonly ranges: Uint32Array,
    readonly length: number,
  ) {}

  get byteLength(): number {
    return this.length;
  }
}

/** Replaces one element of an object's `parts` array with `values`, and assigns `properties` to that object. */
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
  /** Whether the store carries the arguments and results of tasks. */
  isOfPool?: boolean;
  /** Identifies the store on this machine. */
  readonly store: string;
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

/** Readers copy smaller parts. They are replaced often, and leases would keep each until a garbage collection. */
export const MIN_LEASED_PART_BYTES: number = 1 << 20;

/**
 * Key of a method of immutable values, which is called after a put with the previous version. If reading the new value
 * from the store would only copy what it has in memory, it returns a function that recreates the value.
 */
export const RECREATE: unique symbol = Symbol("recreate");

export interface Recreatable {
  [RECREATE]?(old: unknown): (() => unknown) | undefined;
}
