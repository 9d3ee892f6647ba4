import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";

/** Result code of `plasmid_watch_rebound`: the name is now bound to a different object than the one passed in. */
const REBOUND = 0;
/** Result of `plasmid_watch_rebound` if the name is unbound. */
const UNBOUND = 2;

/** The successive objects bound to a name. */
export interface Versions {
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
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #name: string;
  /** The id of the object that `next` last returned; all zeros if there is none. */
  #last: readonly [number, number, number, number] = [0, 0, 0, 0];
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
    const { core, at, words } = this.#segment;
    for (;;) {
      const [a, b, c, d] = this.#last;
      const code = this.#segment.check(core.plasmid_watch_rebound(at, this.#refs.writeName(this.#name), a, b, c, d));
      this.#isBound = code !== UNBOUND;
      if (code !== REBOUND) return undefined;
      const ref = this.#refs.tryHold(words);
      if (ref === undefined) continue; // Replaced and freed in the meantime.
      this.#last = [ref.a, ref.b, ref.c, ref.d];
      return ref;
    }
  }

  repeat(): void {
    this.#last = [0, 0, 0, 0];
  }
}
