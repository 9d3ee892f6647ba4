/** Captures the items of a map, so that the caller may change them afterwards. Each is encoded by itself. */

import { isTypedArray } from "node:util/types";
import { isThenable } from "../../base/async/race.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { EncodeError, withPath } from "../../codec/wire/errors.ts";
import { EncodedCopy, isImmutable } from "../../object/encoded.ts";
import { payloadBytes } from "../../object/item.ts";
import { holdRefs, isRef } from "../../object/ref.ts";
import { crc32 } from "../../runtime/values/hash.ts";
import { valuesOf } from "../../store/access.ts";
import { positionOf } from "../protocol/arguments.ts";
import { pack } from "../protocol/map-items.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import type { MapPool } from "./map-pool.ts";
import { type CapturedItem, type Items, isCollection, openSource, type Source, stepOf } from "./map-source.ts";

/** Limit on the bytes copied from items that wait to be sent, so a `map` over gigabytes does not double memory use. */
const MAX_COPIED_BYTES = 32 * 2 ** 20;
/** Approximate memory per copy, on top of its payload. */
const COPY_OVERHEAD_BYTES = 200;
/** Smaller items are cheap to copy twice, and many of them would fill the object table. */
const MIN_STORED_BYTES = 16_384;

/**
 * An item above this size gains nothing from a chunk, and its result may overflow the journal. Only encoding shows the size,
 * so it is the next `count` items that get calls of their own.
 */
const LARGE_ITEM = { bytes: 4096, count: 32 };

const copyOf = (scratch: Uint8Array) => scratch.slice();

export class ItemCapture {
  readonly #pool: MapPool;
  readonly #grouping: "chunk" | "batch" | undefined;
  /** What may still be captured in the store, which saves a second copy. */
  #bytesLeft: number;
  #aloneCount = 0;

  constructor(pool: MapPool, grouping: "chunk" | "batch" | undefined, freeBytes: number) {
    this.#pool = pool;
    this.#grouping = grouping;
    // The items that are sent need the other half.
    this.#bytesLeft = (STORE_SHARE * freeBytes) / 2;
  }

  /** With `isSentNow`, returns undefined for an item that has a call of its own, and so needs no copy. */
  capture(value: unknown, index: number, isSentNow = false): CapturedItem | undefined {
    if (this.#grouping === undefined || this.#aloneCount-- > 0)
      return isSentNow ? undefined : this.#asList(value, index);
    const captured = this.#asElement(value, index);
    this.#aloneCount = this.#grouping === "chunk" && captured.bytes > LARGE_ITEM.bytes ? LARGE_ITEM.count : 0;
    return captured;
  }

  #asElement(value: unknown, index: number): CapturedItem {
    const { store } = this.#pool;
    if (isImmutable(value) && typeof value !== "symbol")
      return { form: "packed", packed: value, bytes: typeof value === "string" ? value.length : 0 };
    try {
      const packed = isRef(value) ? undefined : pack(store, value, copyOf);
      if (packed !== undefined) return { form: "packed", packed, bytes: packed.length };
    } catch (error) {
      return { form: "error", error: withPath(error, "$", `$[${index}]`), bytes: 0 };
    }
    if (this.#grouping === "chunk") return this.#asList(value, index);
    if (isRef(value)) return { form: "packed", packed: value, bytes: 0, holds: holdRefs([value]) };
    const preserved = valuesOf(store).codec.preserve(value);
    return { form: "preserved", preserved, bytes: preserved.bytes };
  }

  #asList(value: unknown, index: number): CapturedItem {
    const { codec, writer } = valuesOf(this.#pool.store);
    try {
      return codec.encoder.withEncodedForCall(this.#pool.listOf([value]), encoded => {
        const bytes = payloadBytes(encoded);
        const ref = bytes >= MIN_STORED_BYTES && bytes <= this.#bytesLeft ? writer.tryPut(encoded) : undefined;
        if (ref !== undefined) this.#bytesLeft -= bytes;
        const list = ref ?? new EncodedCopy(encoded);
        return { form: "list", list, bytes, holds: list };
      });
    } catch (error) {
      return { form: "error", error: atItem(error, index), bytes: 0 };
    }
  }

  /** Hashes an item that is not copied. Returns undefined if it cannot be encoded. */
  checksum(value: unknown): number | undefined {
    return attempt(() =>
      valuesOf(this.#pool.store).codec.encoder.withEncoded(value, ({ inband, buffers, references }) =>
        [crc32(inband), ...buffers.map(bytes => crc32(bytes)), ...references.map(({ slot }) => slot)].reduce(
          (sum, part) => (Math.imul(sum, 31) + part) | 0,
        ),
      ),
    );
  }
}

/** The path of an EncodeError begins with a position in the argument list, which means nothing to the caller. */
export function atItem(error: unknown, index: number): unknown {
  return error instanceof EncodeError ? withPath(error, `$[${positionOf(error)}]`, `$[${index}]`) : error;
}

/** Opens the source of a `map`, which gets the items of a collection as they are now. `captureOf` is valid once it is read. */
export function openSnapshot(items: Items, captureOf: () => ItemCapture): Source {
  // Uint8Array's `slice` copies, whereas Buffer's returns a view.
  if (isTypedArray(items)) return openSource(Uint8Array.prototype.slice.call(items));
  if (!isCollection(items)) return openSource(items);
  const values = Array.from(items as Iterable<unknown>);
  /** Copies of the mutable items that wait, or beyond `MAX_COPIED_BYTES` their checksums. */
  const waiting = new Map<number, CapturedItem | number | undefined>();
  let next = 0;
  return {
    read() {
      if (next === values.length) return undefined;
      const index = next++;
      const [value, captured] = [values[index], waiting.get(index)];
      if (captured === undefined) return stepOf(value);
      waiting.delete(index);
      if (typeof captured !== "number") return { value, captured };
      if (captureOf().checksum(value) === captured) return { value };
      const what = `item ${index} has changed since map was called, and the collection was too large to copy`;
      throw new InvalidArgumentError(what, {}, "await the map before you modify its items, or pass a generator");
    },
    beforeWait() {
      const capture = captureOf();
      for (let index = next, bytes = 0; index < values.length; index++) {
        const value = values[index];
        if (isImmutable(value) || isThenable(value)) continue;
        const copy = bytes < MAX_COPIED_BYTES ? capture.capture(value, index) : undefined;
        waiting.set(index, copy ?? capture.checksum(value));
        if (copy !== undefined) bytes += copy.bytes + COPY_OVERHEAD_BYTES;
      }
    },
    close() {
      for (const captured of waiting.values()) if (typeof captured === "object") captured.holds?.[Symbol.dispose]();
    },
  };
}
