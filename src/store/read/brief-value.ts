import type { Segment } from "../../native/segment.ts";
import { aliasOf, retainWith } from "../../native/views.ts";
import { releaseLeases } from "../../object/lease-rows.ts";
import type { SharedValue } from "../../object/shared-arrays.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { now } from "../../runtime/time/clock.ts";

/** If versions last at least this long, one full collection for each takes only a small share of the time. */
export const BRIEF_MS = 5000;

/**
 * On Node.js, the shared value of a name that changes often. Views that were kept for the life of the version would grow
 * old, and need a full collection. So the value is held weakly, and decoded again once no caller has any of its arrays.
 */
export class BriefValue implements SharedValue {
  readonly #segment: Segment;
  /** They hold the leases. The application never sees them, so they can be released at once. */
  readonly #buffers: readonly ArrayBuffer[];
  readonly #decode: (buffers: ArrayBuffer[]) => SharedValue;
  readonly #briefUntil = now() + BRIEF_MS;
  #decoded!: Weak<SharedValue>;

  /** `first` was decoded from `buffers`. */
  constructor(
    segment: Segment,
    first: SharedValue,
    buffers: readonly ArrayBuffer[],
    decode: (buffers: ArrayBuffer[]) => SharedValue,
  ) {
    this.#segment = segment;
    this.#buffers = buffers.map(anotherBuffer);
    this.#decode = decode;
    this.#hold(first, buffers);
  }

  get value(): unknown {
    const decoded = this.#decoded.deref();
    if (decoded !== undefined && !decoded.arrays?.isBroken) return decoded.value;
    const buffers = this.#buffers.map(anotherBuffer);
    return this.#hold(this.#decode(buffers), buffers).value;
  }

  release(): void {
    releaseLeases(this.#segment, this.#buffers, []);
  }

  #hold(decoded: SharedValue, buffers: readonly ArrayBuffer[]): SharedValue {
    // A caller that compares the value with one that it has kept must find the same object.
    for (const buffer of buffers) retainWith(buffer, decoded);
    this.#decoded = now() < this.#briefUntil ? weakRef(decoded) : { deref: () => decoded };
    return decoded;
  }
}

function anotherBuffer(buffer: ArrayBuffer): ArrayBuffer {
  return aliasOf(buffer) ?? new ArrayBuffer(0);
}
