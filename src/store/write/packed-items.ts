import { PackedItem } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { type PutCondition, setCondition } from "./put-condition.ts";

const NO_TTL = 2 ** 32 - 1;

/** Collects small evictable objects for one call of `plasmid_put_each`. The caller writes each into `bytes`. */
export class PackedItems {
  readonly bytes: Buffer;
  /** Where each item starts. */
  readonly #starts: number[] = [];
  readonly #view: DataView;
  #end = 0;

  constructor(capacity: number) {
    this.bytes = Buffer.from(new ArrayBuffer(capacity));
    this.#view = new DataView(this.bytes.buffer);
  }

  get count(): number {
    return this.#starts.length;
  }

  get size(): number {
    return this.#end;
  }

  /** Where the next item's name goes. Its message follows that. */
  get nameAt(): number {
    return this.#end + PackedItem.size;
  }

  add(nameBytes: number, messageBytes: number, ttlMs: number): void {
    const at = this.#end;
    this.#view.setInt32(at + PackedItem.ttlMs, ttlMs < NO_TTL ? ttlMs | 0 : -1, true);
    this.#view.setUint32(at + PackedItem.inbandBytes, messageBytes, true);
    this.#view.setUint16(at + PackedItem.nameBytes, nameBytes, true);
    this.#view.setUint16(at + PackedItem.isStored, 0);
    this.#starts.push(at);
    this.#end = (at + PackedItem.size + nameBytes + messageBytes + 3) & ~3;
  }

  /** Ignores any failure; see `isStored`. */
  put(segment: Segment, condition: PutCondition): void {
    setCondition(segment, condition);
    segment.core.plasmid_put_each(segment.at, this.bytes.subarray(0, this.#end), this.#end);
  }

  isStored(item: number): boolean {
    return this.bytes[this.#starts[item]! + PackedItem.isStored] === 1;
  }

  clear(): void {
    this.#starts.length = this.#end = 0;
  }
}
