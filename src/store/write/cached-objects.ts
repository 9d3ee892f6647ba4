import { Exchange } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { objectNamesOf } from "../admin/object-info.ts";
import type { Refs } from "../refs.ts";
import type { PutCondition } from "./put-condition.ts";
import type { Writer } from "./writer.ts";

/** Objects that only their names lead to, so that a full store may evict them: the values of a cache. */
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
   * Puts a value under a name, which may be taken. This process gets no handle. In `ttlMs` milliseconds the object is useless.
   *
   * @throws as `Store.put`; NameTakenError if the condition is not true.
   */
  put(value: unknown, name: string, ttlMs: number, condition?: PutCondition): void {
    const { core, at } = this.#segment;
    const [slot, a, b, c, d] = this.#writer.putUnkept(value, { name, replace: true }, condition);
    // It may be evicted already.
    if (ttlMs < 2 ** 32) core.plasmid_expire(at, slot!, a!, b!, c!, d!, Math.max(0, ttlMs));
  }

  /** The ref of the object with this name, without a handle. */
  find(name: string): ObjectRef | undefined {
    return this.#refs.lookUp(name);
  }

  /** Does the name of this object still lead to it? Takes no lock, and counts as a use. */
  isBound({ slot, a, b, c, d }: ObjectRef): boolean {
    return this.#segment.core.plasmid_is_bound(this.#segment.at, slot, a, b, c, d) === 1;
  }

  /** The names of all objects. */
  names(): Generator<string, void> {
    return objectNamesOf(this.#segment);
  }

  /** The encoded bytes of the value that was read last, without its large arrays. */
  get lastReadBytes(): number {
    return this.#segment.counts[Exchange.inband / 4]!;
  }

  /** Milliseconds of a clock that all processes of this machine share, and that nobody can set. */
  clock(): number {
    return this.#segment.core.plasmid_clock_ms();
  }
}
