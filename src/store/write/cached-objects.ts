import { Exchange } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { objectNamesOf } from "../admin/object-names.ts";
import type { Refs } from "../refs.ts";
import type { PutCondition } from "./put-condition.ts";
import type { Writer } from "./writer.ts";

/** Stores a cache's values as named objects that nothing retains, so that a full store may evict them. */
export class CachedObjects {
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #writer: Writer;

  constructor(segment: Segment, refs: Refs, writer: Writer) {
    this.#segment = segment;
    this.#refs = refs;
    this.#writer = writer;
  }

  /**
   * Stores a value under a name, replacing any previous one, without retaining it. It expires after `ttlMs`.
   *
   * @throws as `Store.put`; NameTakenError if the condition fails.
   */
  put(value: unknown, name: string, ttlMs: number, condition?: PutCondition): void {
    const ref = this.#writer.putIf(value, { name, replace: true, pin: false }, condition);
    this.#segment.core.plasmid_forget(this.#segment.at, ref.token);
    this.expire(ref, ttlMs);
  }

  /** Makes the store evict the object before others once `ttlMs` have passed. */
  expire(ref: ObjectRef, ttlMs: number): void {
    // Ignore the result: the object may already have been evicted.
    if (ttlMs < 2 ** 32) this.#segment.byRef.expire(ref, Math.max(0, ttlMs));
  }

  /** Looks up a name without retaining its object. */
  find(name: string): ObjectRef | undefined {
    return this.#refs.lookUp(name);
  }

  /** Whether the object is still bound to its name. Lock-free, and counts as a use for eviction. */
  isBound(ref: ObjectRef): boolean {
    return this.#segment.byRef.isBound(ref) === 1;
  }

  names(patterns: readonly string[]): Generator<string, void> {
    return objectNamesOf(this.#segment, patterns);
  }

  /** Encoded size of the most recently read value, excluding its large arrays. */
  get lastReadBytes(): number {
    return this.#segment.counts[Exchange.inband / 4]!;
  }

  /** Milliseconds on a monotonic clock shared by all processes on this machine. */
  clock(): number {
    return this.#segment.core.plasmid_clock_ms();
  }
}
