import type { ProcessId } from "../../base/system/process-id.ts";
import { ServerChange } from "../../native/code.ts";
import { Process, processAt } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import type { Target } from "../target.ts";
import { type CheckedPayloads, checkPayloads } from "./payloads.ts";

/** Maintenance of a store on behalf of all its processes, for servers, pools and the CLI. */
export class Maintenance {
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #codec: ObjectCodec;

  constructor(segment: Segment, refs: Refs, codec: ObjectCodec) {
    this.#segment = segment;
    this.#refs = refs;
    this.#codec = codec;
  }

  /** Makes this process the store's server. Returns the current server instead, if there is one. */
  becomeServer(): ProcessId | undefined {
    this.#codec.decoder.disallowUserCode();
    const pid = this.#segment.check(this.#segment.core.plasmid_server(this.#segment.at, ServerChange.CLAIM));
    return pid === 0 ? undefined : processAt(this.#segment.counts, 0, Process);
  }

  /** Gives up the server role. */
  resign(): void {
    this.#segment.core.plasmid_server(this.#segment.at, ServerChange.RESIGN);
  }

  /** Grows a store whose capacity nobody has chosen. Returns false if that fails. */
  growDefault(capacity: number): boolean {
    return this.#segment.core.plasmid_grow_default(this.#segment.at, capacity) >= 0;
  }

  /** The capacity before any resize. */
  firstCapacity(): number {
    return this.#segment.check(Number(this.#segment.core.plasmid_first_capacity(this.#segment.at)));
  }

  raiseQuota(bytes: number): void {
    this.#segment.check(this.#segment.core.plasmid_raise_quota(this.#segment.at, bytes));
  }

  /** Marks an object as recently used. Returns false if it is not in the store. */
  touch(ref: ObjectRef): boolean {
    return this.#segment.checkLock(this.#segment.byRef.touch(ref)) === 0;
  }

  /** Like `Store.check`, but holds the lock throughout. Repairs the damage that it finds only if `repairs` is set. */
  verify(repairs = false): void {
    const { core, at } = this.#segment;
    this.#segment.check(repairs ? core.plasmid_check_at_once(at) : core.plasmid_verify(at));
  }

  /** Verifies the checksums of all objects in memory. With `repairs`, quarantines the damaged ones. */
  checkPayloads(repairs: boolean): CheckedPayloads {
    return checkPayloads(this.#segment, repairs);
  }

  /** Releases everything held by dead processes. */
  reap(): void {
    this.#segment.core.plasmid_reap(this.#segment.at);
  }

  /** Spills an object to disk, or evicts it if it is unreferenced. */
  evict(target: Target): void {
    this.#refs.call(target, this.#segment.byRef.evict, false);
  }
}
