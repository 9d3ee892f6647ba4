import type { Segment } from "../../native/segment.ts";
import { aliasOf, retainWith } from "../../native/views.ts";
import { releaseLeases } from "../../object/lease-rows.ts";
import type { SharedValue } from "../../object/shared-arrays.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { now } from "../../runtime/time/clock.ts";

/** Versions that live this long are held strongly, because one full collection per version is then cheap enough. */
export const BRIEF_MS = 5000;

/**
 * The shared value of a name that changes often. Views held for a version's whole life would be promoted to
 * the old generation, which only a full collection frees. So the value is held weakly, and decoded again if it was
 * collected after callers dropped all of its arrays.
 */
export class BriefValue implements SharedValue {
  readonly #segment: Segment;
  /** The buffers that hold the leases. The application never sees them, so they can be released immediately. */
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
    // Keep the value alive while any of its arrays is, so that its identity is stable for callers that compare it.
    for (const buffer of buffers) retainWith(buffer, decoded);
    this.#decoded = now() < this.#briefUntil ? weakRef(decoded) : { deref: () => decoded };
    return decoded;
  }
}

function anotherBuffer(buffer: ArrayBuffer): ArrayBuffer {
  return aliasOf(buffer) ?? new ArrayBuffer(0);
}
