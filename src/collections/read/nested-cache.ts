import { EXT_REDUCED } from "../../codec/wire/constants.ts";
import { versionOffset } from "../../codec/wire/header.ts";
import { latin1Slice } from "../../codec/wire/text.ts";

/** The heap size of an open collection, without the small tables that it copies from its message. */
const COLLECTION_BYTES = 3 << 10;
const MAX_BYTES = 32 << 20;
/** A full cache admits only one in this many collections, so that a working set that is too large doesn't thrash it. */
const ADMISSION_INTERVAL = 16;

interface Entry {
  readonly chunk: Uint8Array;
  readonly position: number;
  readonly collection: object;
  readonly bytes: number;
}

/** Caches the nested collections that `getIn` has opened, because opening one costs as much as 50 lookups. */
export class NestedCache {
  /** Oldest first. */
  readonly #entries = new Map<number, Entry>();
  #bytes = 0;
  #refused = 0;

  get(chunk: Uint8Array, position: number): object | undefined {
    const entry = this.#entries.get(keyOf(chunk, position));
    return entry !== undefined && entry.chunk === chunk && entry.position === position ? entry.collection : undefined;
  }

  add(chunk: Uint8Array, position: number, messageBytes: number, collection: object): void {
    const key = keyOf(chunk, position);
    const bytes = COLLECTION_BYTES + messageBytes;
    if (this.#entries.has(key)) return;
    if (this.#bytes + bytes > MAX_BYTES && ++this.#refused % ADMISSION_INTERVAL !== 0) return;
    this.#entries.set(key, { chunk, position, collection, bytes });
    this.#bytes += bytes;
    for (const [oldKey, old] of this.#entries) {
      if (this.#bytes <= MAX_BYTES) break;
      this.#entries.delete(oldKey);
      this.#bytes -= old.bytes;
    }
  }
}

/** A chunk's length almost always identifies it. `get` detects the rare collision. */
function keyOf(chunk: Uint8Array, position: number): number {
  return position ^ chunk.length;
}

/** How `EXT_REDUCED` begins if its builder is the `EXT_NAMED` of a collection's class. */
const COLLECTION_START = /^\xc9.{4}\x35\x92\xc9.{4}\x28.Shared(?:Map|Set|List)\xb9plasmid-store\/collections/s;
const MAX_START_BYTES = 49;

/** Whether the value of a message is a collection. */
export function isCollection(message: Uint8Array): boolean {
  const version = versionOffset(message, 0, message.length);
  // In format 2, a byte of flags follows the version.
  const start = version < 0 ? 0 : version + (message[version] === 1 ? 1 : 2);
  // Most messages with buffers are plain arrays. Checking one byte rejects them much faster than the regex does.
  if (message[start + 5] !== EXT_REDUCED) return false;
  return COLLECTION_START.test(latin1Slice.call(message, start, Math.min(message.length, start + MAX_START_BYTES)));
}
