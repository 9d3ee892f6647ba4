import type { Segment } from "../../native/segment.ts";
import { NO_REF, type ObjectRef, refAt, weakCopyOf } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import { Waker } from "../wait/wait-queue.ts";

/** Result code of `plasmid_watch_rebound`: the name is now bound to a different object than the one passed in. */
const REBOUND = 0;
/** Result of `plasmid_watch_rebound` if the name is unbound. */
const UNBOUND = 2;

/** The successive objects bound to a name. */
export interface Versions {
  /** For the waits and listeners that call `next`. */
  readonly waker: Waker;
  /** Whether the name was bound at the last call of `next`. */
  readonly isBound: boolean;
  /**
   * Returns a ref to the latest version if it is new. Otherwise requests a wake-up for when the binding changes.
   *
   * @throws if the store cannot be used.
   */
  next(): ObjectRef | undefined;
  /** Makes `next` return the last version again. */
  repeat(): void;
  /** Ends any work in the background, until the next call of `next`. */
  stop?(): void;
}

/** Tracks the successive objects bound to a name in this store, without retaining them. */
export class NameVersions implements Versions {
  readonly waker = new Waker();
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #name: string;
  /** The object that `next` last returned. This ref does not retain it. */
  #last = NO_REF;
  #isBound = false;

  constructor(segment: Segment, refs: Refs, name: string) {
    this.#segment = segment;
    this.#refs = refs;
    this.#name = name;
  }

  get isBound(): boolean {
    return this.#isBound;
  }

  next(): ObjectRef | undefined {
    const { byRef, words } = this.#segment;
    for (;;) {
      const code = this.#segment.check(byRef.watchRebound(this.#refs.writeName(this.#name), this.#last));
      this.#isBound = code !== UNBOUND;
      if (code !== REBOUND) return undefined;
      const ref = this.#refs.tryHold(refAt(words));
      if (ref === undefined) continue; // Replaced and freed in the meantime.
      this.#last = weakCopyOf(ref);
      return ref;
    }
  }

  repeat(): void {
    this.#last = NO_REF;
  }
}
