import { startTimeout, type Timeout } from "../../base/clock.ts";
import { toFormat1 } from "../../codec/convert.ts";
import type { EncodedValue } from "../../object/item.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import { CONVERSION_TTL_MS } from "../timeouts.ts";

/** Longer messages are converted on another thread, because they would delay this node's heartbeats. */
const MAX_INLINE_BYTES = 16_384;

/** Maximum total size of the cached results. The latest one is kept whatever its size. */
const MAX_CACHED_BYTES = 256 * 2 ** 20;

/** Returns an object's message in format 1. */
export type Convert = (ref: ObjectRef) => Promise<Uint8Array>;

interface Conversion {
  readonly result: Promise<Uint8Array>;
  bytes: number;
  expiry?: Timeout;
}

/**
 * Converts messages to format 1 for the nodes that can read no other. Results are cached for a while, because a peer
 * first asks for an object's size, and then for its bytes.
 */
export class Conversions {
  readonly #inThread: Convert | undefined;
  /** By object id, least recently used first. */
  readonly #cache = new Map<string, Conversion>();
  #bytes = 0;

  constructor(inThread?: Convert) {
    this.#inThread = inThread;
  }

  /** @throws EncodeError if the result is too large */
  async of(ref: ObjectRef, value: EncodedValue): Promise<Uint8Array> {
    if (value.inband.length <= MAX_INLINE_BYTES || this.#inThread === undefined) return toFormat1(value);
    const id = idText(ref);
    const conversion = this.#cache.get(id) ?? { result: this.#inThread(ref), bytes: 0 };
    this.#cache.set(id, conversion);
    try {
      const result = await conversion.result;
      this.#retain(id, conversion, result.length);
      return result;
    } catch (error) {
      // Cache the failure too, because the request that started a slow conversion has been answered long ago.
      // It expires even if the peer keeps asking, as its cause may be temporary.
      if (conversion.expiry === undefined) this.#retain(id, conversion, 0);
      throw error;
    }
  }

  #retain(id: string, conversion: Conversion, bytes: number): void {
    this.#remove(id);
    for (const [oldId, old] of this.#cache) {
      if (this.#bytes + bytes <= MAX_CACHED_BYTES) break;
      if (old.bytes > 0) this.#remove(oldId);
    }
    conversion.bytes = bytes;
    conversion.expiry = startTimeout(() => this.#remove(id), CONVERSION_TTL_MS).unref();
    this.#bytes += bytes;
    this.#cache.set(id, conversion);
  }

  #remove(id: string): void {
    const conversion = this.#cache.get(id);
    conversion?.expiry?.cancel();
    this.#bytes -= conversion?.bytes ?? 0;
    this.#cache.delete(id);
  }
}
