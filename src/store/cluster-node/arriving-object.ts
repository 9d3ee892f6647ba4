import { envelopeOf } from "../../codec/wire/envelope.ts";
import { ItemFlag } from "../../native/code.ts";
import { Item, Span, u64 } from "../../native/layout.ts";
import type { Destination } from "../../native/receive.ts";
import { type RefId, writeRef } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import { Items } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { startTimeout } from "../../runtime/time/clock.ts";

/** The layout of an object, as sent by another node. */
export interface ArrivingLayout {
  /** Bytes of the encoded value. */
  readonly inband: number;
  /** The lengths of the buffers. */
  readonly buffers: readonly number[];
  /** The refs that the value contains, already translated to refs of this store. */
  readonly references: readonly ObjectRef[];
}

const NOTHING = new Uint8Array(0);

/** An unfinished object into which another node's object is downloaded. The caller must seal or abort it. */
export class ArrivingObject {
  readonly #segment: Segment;
  readonly #items: Items;
  readonly #layout: ArrivingLayout;
  #token = 0;
  /** Keeps the draft's memory mapped. */
  #memory: ArrayBuffer | undefined;

  /** `ref` is this store's placeholder for the object. */
  constructor(segment: Segment, ref: RefId, layout: ArrivingLayout) {
    this.#segment = segment;
    this.#layout = layout;
    const { references } = layout;
    const items = new Items([{ inband: NOTHING, buffers: [], references, flags: ItemFlag.REMOTE | ItemFlag.RAW }]);
    items.words[Item.inbandBytes >> 2] = layout.inband;
    if (layout.buffers.length > 0) items.reserve(layout.buffers);
    this.#items = items;
    writeRef(items.words, Item.ref >> 2, ref);
  }

  /** Allocates space for the object, in memory or in a spill file. Returns the core's result code. */
  create(onDisk = false): number {
    const segment = this.#segment;
    this.#items.setOnDisk(onDisk);
    const code = segment.core.plasmid_create(segment.at, this.#items.words);
    if (code < 0) return code;
    this.#token = code;
    const { address, context } = this.#items.reserved;
    this.#memory = segment.view(address, 1, context);
    return code;
  }

  /** Returns the memory ranges for the encoded value and then each buffer, skipping empty ones. */
  destinations(): Destination[] {
    const { inband, buffers } = this.#layout;
    const { address } = this.#items.reserved;
    const found = [{ address, bytes: inband }];
    if (buffers.length > 0) {
      // The core has written the buffer table after the encoded value.
      const table = new Uint32Array(
        this.#segment.borrow(address + Math.ceil(inband / 8) * 8, buffers.length * Span.size).slice().buffer,
      );
      for (const [i, bytes] of buffers.entries()) found.push({ address: address + u64(table, i * Span.size), bytes });
    }
    return found.filter(({ bytes }) => bytes > 0);
  }

  /** Copies `payload`, which holds the encoded value followed by the buffers, into the object. */
  fill(payload: Uint8Array): void {
    let at = 0;
    for (const { address, bytes } of this.destinations()) {
      this.#segment.borrow(address, bytes).set(payload.subarray(at, at + bytes));
      at += bytes;
    }
  }

  /** Returns the refs of the object's parts, once it has been filled. @throws DecodeError */
  parts(): ObjectRef[] {
    const { inband, references } = this.#layout;
    if (references.length === 0 || inband === 0) return [];
    const message = this.#segment.borrow(this.#items.reserved.address, inband);
    return envelopeOf(message)?.parts.flatMap(index => references[index] ?? []) ?? [];
  }

  /** Seals the object, and keeps it in memory for `holdMs`. If this throws, the draft must be aborted. */
  seal(holdMs = 0): void {
    const { core, at } = this.#segment;
    const token = core.plasmid_seal(at, this.#token);
    if (token < 0) throw this.#segment.failure(token);
    core.plasmid_forget(at, token);
    // The draft's view has a lease on the object.
    if (holdMs > 0) startTimeout(() => this.#release(), holdMs).unref();
    else this.#release();
  }

  /** Discards the received data. The object's placeholder remains, so it can be fetched again. */
  abort(): void {
    const { core, at } = this.#segment;
    core.plasmid_abort(at, this.#token);
    this.#release();
    core.plasmid_finish_releases(at);
  }

  #release(): void {
    if (this.#memory !== undefined) this.#segment.detachAndRelease(this.#memory);
    this.#memory = undefined;
  }
}
