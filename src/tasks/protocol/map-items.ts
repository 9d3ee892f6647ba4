/** How the items of a chunk or a batch travel in one argument list, and the results of a chunk in one value. */

import { arrayOver } from "../../native/views.ts";
import { attachmentOf, structuresOf, valuesOf } from "../../store/access.ts";
import { type SharedStructure, StructureKind } from "../../store/shared/structures.ts";
import type { Store } from "../../store/store.ts";

/** The fields of an argument list whose elements are `Packed` items. */
export interface PackedList {
  /** The function gets the items as one array. */
  readonly isBatch?: true;
  /** The function runs once for each item. `journal` names the shared `Journal`, if there is one. */
  readonly chunk?: { readonly bytes: number; readonly journal: string | undefined };
}

/**
 * An item that shares no object with its neighbours: a primitive, or a message from `pack`. A batch may also have refs, and
 * any other value in an array of one.
 */
export type Packed = unknown;

/** What a chunk returns: the records of its journal, and then the one result that did not fit there, if any. */
export type ChunkResult = [records: Uint8Array, last?: Packed];

/** Encodes a value by itself, and passes the message to `use`. Returns undefined if it has large buffers, refs or parts. @throws EncodeError */
export function pack<T>(store: Store, value: unknown, use: (scratch: Uint8Array) => T): T | undefined {
  return valuesOf(store).codec.encoder.withEncodedForCall(value, ({ inband, buffers, references }) =>
    buffers.length + references.length === 0 ? use(inband) : undefined,
  );
}

/** Returns a promise only if a class must be imported first. @throws DecodeError */
export function unpack(store: Store, packed: Packed): unknown {
  if (!(packed instanceof Uint8Array)) return Array.isArray(packed) ? packed[0] : packed;
  try {
    return valuesOf(store).codec.decodeMessage(packed);
  } catch (error) {
    return attachmentOf(store).pendingReads.retry(error, [], undefined, async () => unpack(store, packed));
  }
}

/** The words at the start of a journal. The first is the format version of every structure. */
const [ATTEMPTS, LENGTH, HEAD_BYTES] = [1, 2, 12];

/**
 * The results of a chunk so far, each after its length in four bytes. The caller creates it in shared memory, so that a
 * crash loses no finished result, shows which item has caused it, and makes no item run twice.
 */
export class Journal implements Disposable {
  readonly #store: Store;
  readonly #structure: SharedStructure | undefined;
  readonly #head: Uint32Array;
  readonly #records: Uint8Array;

  /** Without a `structure`, it is in private memory. */
  constructor(store: Store, bytes: number, structure?: SharedStructure) {
    const buffer = structure?.buffer ?? new ArrayBuffer(bytes);
    this.#store = store;
    this.#structure = structure;
    this.#head = arrayOver(Uint32Array, buffer, 0, HEAD_BYTES / 4);
    this.#records = arrayOver(Uint8Array, buffer, HEAD_BYTES);
  }

  /** Opens a shared journal, or with `bytes` creates it. Returns undefined if it is missing, or the store is full. */
  static open(store: Store, name: string, bytes = 0): Journal | undefined {
    const layout = { bytes, isPersistent: false, isPassive: true, isOptional: true, outlivesStore: true };
    const structure = structuresOf(store).open(StructureKind.journal, name, layout);
    return structure && new Journal(store, bytes, structure);
  }

  get records(): Uint8Array {
    return this.#records.slice(0, Atomics.load(this.#head, LENGTH));
  }

  /** Counts an attempt to run the chunk. Returns whether it is the first. */
  begin(): boolean {
    return Atomics.add(this.#head, ATTEMPTS, 1) === 0;
  }

  /** Returns false if the message does not fit. */
  append(message: Uint8Array): boolean {
    const [records, at] = [this.#records, this.#head[LENGTH]!];
    if (at + 4 + message.length > records.length) return false;
    for (let i = 0; i < 4; i++) records[at + i] = message.length >>> (8 * i);
    records.set(message, at + 4);
    Atomics.store(this.#head, LENGTH, at + 4 + message.length);
    return true;
  }

  /** For its creator, instead of disposal. */
  free(): void {
    if (!this.#store.closed) structuresOf(this.#store).free(this.#structure!);
  }

  [Symbol.dispose](): void {
    structuresOf(this.#store).close(this.#structure);
  }
}

/** Splits the records of a journal into messages. */
export function messagesIn(records: Uint8Array): Uint8Array[] {
  const view = new DataView(records.buffer, records.byteOffset, records.length);
  const messages: Uint8Array[] = [];
  for (let at = 0; at < records.length;) {
    const start = at + 4;
    at = start + view.getUint32(at, true);
    messages.push(records.subarray(start, at));
  }
  return messages;
}
