import { ptr } from "bun:ffi";
import { Code, ItemFlag } from "../../native/code.ts";
import { Item, setU64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";

/** Fulfils promised objects that have no buffers or refs. The core copies the bytes, so no view is needed. */
export class SmallArrival {
  readonly #segment: Segment;
  readonly #item = new Uint32Array(Item.size / 4);

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /**
   * `refs` has five words per object, and `payload` their concatenated bytes; a negative length skips an object.
   * Returns a code for each: 0, or the reason why it was not stored.
   */
  fulfil(refs: Uint32Array, lengths: Int32Array, payload: Uint8Array): Int32Array {
    const { core, at } = this.#segment;
    const codes = new Int32Array(lengths.length).fill(Code.NOT_SEALED);
    if (payload.length === 0) return codes;
    core.plasmid_fulfil_many(at, refs, lengths, payload, lengths.length, codes);
    for (let i = 0, from = 0; i < lengths.length; from += Math.max(0, lengths[i++]!)) {
      if (codes[i] !== Code.INVALID) continue;
      codes[i] = this.#fulfilViaDraft(refs.subarray(i * 5, i * 5 + 5), payload.subarray(from, from + lengths[i]!));
    }
    return codes;
  }

  // Larger objects go through a draft, so that the core copies them without holding its lock.
  #fulfilViaDraft(words: Uint32Array, payload: Uint8Array): number {
    const { core, at } = this.#segment;
    const item = this.#item;
    setU64(item, Item.inband, ptr(payload));
    item[Item.inbandBytes >> 2] = payload.length;
    item[Item.flags >> 2] = ItemFlag.REMOTE;
    item.set(words, Item.ref >> 2);
    const draft = core.plasmid_create(at, item);
    if (draft < 0) return draft;
    const token = core.plasmid_seal(at, draft);
    if (token < 0) core.plasmid_abort(at, draft);
    else core.plasmid_forget(at, token);
    return Math.min(token, 0);
  }
}
