import { ServerChange } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import { endLeases } from "../../object/lease-rows.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import { ObjectRef } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import type { Target } from "../target.ts";
import { containersOf } from "./containers.ts";
import { type HeapMap, heapMapOf } from "./heap-map.ts";
import { type HolderRowSummary, holderSteps } from "./holders.ts";
import { type ObjectInfo, type ObjectRows, objectInfoOf, pagesOf } from "./object-info.ts";
import { type Wait, waitsOf } from "./waits.ts";

/** The calls of a Store that only a server makes. Long ones are read in short steps, between which it does other work. */
export class ServerAccess {
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #codec: ObjectCodec;

  constructor(segment: Segment, refs: Refs, codec: ObjectCodec) {
    this.#segment = segment;
    this.#refs = refs;
    this.#codec = codec;
  }

  /** Makes this process the store's server. Returns 0, or the pid of the process that already is. */
  claim(): number {
    this.#codec.runNoCode();
    return this.#segment.check(this.#segment.core.plasmid_server(this.#segment.at, ServerChange.CLAIM));
  }

  /** Another process, or this one, may become the store's server. */
  resign(): void {
    this.#segment.core.plasmid_server(this.#segment.at, ServerChange.RESIGN);
  }

  /** The rows for `holdersOf` and `usageOf`. */
  holderSteps(): Generator<void, HolderRowSummary[]> {
    return holderSteps(this.#segment);
  }

  /** The objects that contain the one of `ref`. */
  containerSteps(ref: ObjectRef): Generator<void, ObjectRef[]> {
    return containersOf(this.#segment, ref);
  }

  /** Where the objects are in the heap, in so many equal parts. */
  heapSteps(parts: number): Generator<void, HeapMap> {
    return heapMapOf(this.#segment, parts);
  }

  /** The object of a ref, if it is there. */
  objectInfo(ref: ObjectRef): ObjectInfo | undefined {
    return objectInfoOf(this.#segment, ref);
  }

  /** See `pagesOf`. */
  objectPages(after?: string): Generator<ObjectRows, void> {
    return pagesOf(this.#segment, after);
  }

  /** The same ref with its slot in this store. It keeps nothing. Undefined if the object is not here. */
  localRef({ a, b, c, d }: ObjectRef): ObjectRef | undefined {
    const { core, at, words } = this.#segment;
    const token = core.plasmid_retain(at, 0, a, b, c, d);
    if (token < 0) return undefined;
    const slot = words[0]!;
    core.plasmid_forget(at, token);
    return new ObjectRef(slot, a, b, c, d, null, null);
  }

  /** What processes wait for, by pid. */
  waits(): Map<number, Wait[]> {
    return waitsOf(this.#segment);
  }

  /** As `Store.find`, but the ref keeps nothing. */
  lookUp(name: string): ObjectRef | undefined {
    return this.#refs.lookUp(name);
  }

  /** As `Store.parse`, but the ref keeps nothing. */
  parse(text: string): ObjectRef {
    return this.#refs.parse(text);
  }

  /** Calls `lease`, whose value is a `LongText` instead of a long string. */
  keepingTexts<R>(lease: () => R): R {
    this.#codec.keepsTexts = true;
    try {
      return lease();
    } finally {
      this.#codec.keepsTexts = false;
    }
  }

  /** Ends what these refs keep, which would otherwise last until a garbage collection. */
  release(refs: readonly ObjectRef[]): void {
    endLeases(this.#segment, [], refs);
  }

  /** Ends what processes keep that have ended. */
  reap(): void {
    this.#segment.core.plasmid_reap(this.#segment.at);
  }

  /** Moves an object out of memory: to disk, or out of the store if nobody keeps it. */
  evict(target: Target): void {
    this.#refs.call(target, this.#segment.core.plasmid_evict, false);
  }
}
