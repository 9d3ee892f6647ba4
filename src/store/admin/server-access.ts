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

/** Store operations used only by the server. Long scans are generators, so that other work can run between steps. */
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

  /** Gives up the server role. */
  resign(): void {
    this.#segment.core.plasmid_server(this.#segment.at, ServerChange.RESIGN);
  }

  /** The rows for `holdersOf` and `usageOf`. */
  holderSteps(): Generator<void, HolderRowSummary[]> {
    return holderSteps(this.#segment);
  }

  containerSteps(ref: ObjectRef): Generator<void, ObjectRef[]> {
    return containersOf(this.#segment, ref);
  }

  heapSteps(parts: number): Generator<void, HeapMap> {
    return heapMapOf(this.#segment, parts);
  }

  objectInfo(ref: ObjectRef): ObjectInfo | undefined {
    return objectInfoOf(this.#segment, ref);
  }

  objectPages(after?: string): Generator<ObjectRows, void> {
    return pagesOf(this.#segment, after);
  }

  /** Returns a handle-less ref with the object's slot in this store, or undefined if the object is not here. */
  localRef({ a, b, c, d }: ObjectRef): ObjectRef | undefined {
    const { core, at, words } = this.#segment;
    const token = core.plasmid_retain(at, 0, a, b, c, d);
    if (token < 0) return undefined;
    const slot = words[0]!;
    core.plasmid_forget(at, token);
    return new ObjectRef(slot, a, b, c, d, null, null);
  }

  waits(): Map<number, Wait[]> {
    return waitsOf(this.#segment);
  }

  /** Like `Store.find`, without taking a handle. */
  lookUp(name: string): ObjectRef | undefined {
    return this.#refs.lookUp(name);
  }

  /** Like `Store.parse`, without taking a handle. */
  parse(text: string): ObjectRef {
    return this.#refs.parse(text);
  }

  /** Calls `lease` with long strings decoded as `LongText`. */
  keepingTexts<R>(lease: () => R): R {
    this.#codec.keepsTexts = true;
    try {
      return lease();
    } finally {
      this.#codec.keepsTexts = false;
    }
  }

  /** Releases the refs' handles now instead of at the next garbage collection. */
  release(refs: readonly ObjectRef[]): void {
    endLeases(this.#segment, [], refs);
  }

  /** Releases everything held by dead processes. */
  reap(): void {
    this.#segment.core.plasmid_reap(this.#segment.at);
  }

  /** Spills an object to disk, or evicts it if it is unreferenced. */
  evict(target: Target): void {
    this.#refs.call(target, this.#segment.core.plasmid_evict, false);
  }
}
