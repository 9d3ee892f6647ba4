import { ENVELOPE_FORMAT } from "../../../codec/wire/constants.ts";
import { formatOf } from "../../../codec/wire/header.ts";
import { applied, type Converted, convertMessage, memoryOf } from "../../../copy/convert.ts";
import type { EncodedValue } from "../../../object/item.ts";
import { idText, type ObjectRef } from "../../../object/ref.ts";
import { startTimeout, type Timeout } from "../../../runtime/time/clock.ts";
import type { Store } from "../../../store/store.ts";
import { CONVERSION_TTL_MS } from "../../timeouts.ts";

/** Longer messages are converted on another thread, because they would delay this node's heartbeats. */
const MAX_INLINE_BYTES = 16_384;

/** Maximum total size of the cached results. The latest one is kept whatever its size. */
const MAX_CACHED_BYTES = 256 * 2 ** 20;

/** Returns an object's message in `format` or an earlier format. */
export type Convert = (ref: ObjectRef, format: number) => Promise<Converted>;

interface Conversion {
  readonly result: Promise<Converted>;
  bytes: number;
  expiry?: Timeout;
}

/**
 * Converts messages for the nodes that only read earlier formats. Results are cached for a while, because a peer
 * first asks for an object's size, and then for its bytes.
 */
export class Conversions {
  readonly #store: Store;
  readonly #inThread: Convert | undefined;
  /** By object id and format, least recently used first. */
  readonly #cache = new Map<string, Conversion>();
  #bytes = 0;

  constructor(store: Store, inThread?: Convert) {
    this.#store = store;
    this.#inThread = inThread;
  }

  /** Converts a message that is newer than `format`. May share buffers with `value`. @throws as `convertMessage` */
  async of(ref: ObjectRef, value: EncodedValue, format: number): Promise<EncodedValue> {
    if (formatOf(value.inband) <= format) return value;
    const converted =
      isSmall(value) || this.#inThread === undefined
        ? convertMessage(this.#store, value, format)
        : this.#cached(`${idText(ref)} ${format}`, () => this.#inThread!(ref, format));
    return applied(this.#store, value, await converted);
  }

  async #cached(id: string, convert: () => Promise<Converted>): Promise<Converted> {
    const conversion = this.#cache.get(id) ?? { result: convert(), bytes: 0 };
    this.#cache.set(id, conversion);
    try {
      const result = await conversion.result;
      this.#retain(
        id,
        conversion,
        memoryOf(result).reduce((sum, { byteLength }) => sum + byteLength, 0),
      );
      return result;
    } catch (error) {
      // Cache the failure for the peer's next request: the one that started a slow conversion was answered long ago.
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

// A format 3 message with buffers or refs is never small: the collections in those are converted too.
function isSmall({ inband, buffers, references }: EncodedValue): boolean {
  const isWhole = formatOf(inband) < ENVELOPE_FORMAT || buffers.length + references.length === 0;
  return isWhole && inband.length <= MAX_INLINE_BYTES;
}
