import { isPart } from "../codec/wire/envelope.ts";
import { SNIFF_BYTES } from "../forms/file-formats.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { PutOptions } from "../store/options.ts";
import type { Store } from "../store/store.ts";
import { PUT_ASYNC_TIMEOUT_MS } from "../store/timeouts.ts";
import { bufferStart, MAX_VIEW_BYTES } from "../store/write/drafts.ts";
import type { ByteReader } from "./bytes.ts";
import {
  Checksum,
  decodeHeader,
  type EndHeader,
  type ObjectHeader,
  readWord,
  SaveFileError,
  START,
  type StoreHeader,
  unknownStartError,
} from "./save-format.ts";

export class SavedStore {
  readonly #from: ByteReader;
  readonly header: StoreHeader;
  /** `EndHeader.cache`, once `load` has finished. */
  cacheState: unknown;

  private constructor(from: ByteReader, header: StoreHeader) {
    this.#from = from;
    this.header = header;
  }

  /** Reads the file header. If the format is wrong, `explain` may name the actual one. @throws SaveFileError */
  static async open(from: ByteReader, explain?: (head: Uint8Array) => string | undefined): Promise<SavedStore> {
    const start = await from.take(START.length);
    if (Buffer.compare(start, START) !== 0)
      throw unknownStartError(start, explain?.(Buffer.concat([start, await from.take(SNIFF_BYTES)])));
    const { header, sum } = await readHeader(from);
    await verifyChecksum(from, sum);
    if (!("store" in header)) throw new SaveFileError("the file does not begin with a store header");
    return new SavedStore(from, header);
  }

  /**
   * Loads the objects into a store opened with `openMessages`. Each checksum is verified before the object
   * becomes visible.
   *
   * @param onObject called with each ref; the store retains only objects that are pinned or contained in another
   * @throws SaveFileError, and the errors of `Store.put`
   */
  async load(store: Store, replace: boolean, onObject: (ref: ObjectRef) => void = () => {}): Promise<number> {
    const contained = new Map<number, ObjectRef>();
    for (let number = 0; ; number++) {
      const at = this.#from.position;
      const { header, sum } = await readHeader(this.#from);
      if ("objects" in header) {
        await verifyChecksum(this.#from, sum);
        if (header.objects !== number) throw new SaveFileError(`the file has ${number} objects of ${header.objects}`);
        this.cacheState = header.cache;
        return number;
      }
      if (!("inband" in header)) throw new SaveFileError(`the record at byte ${at} is not an object`);
      const references = (header.contains ?? []).map(child => {
        const ref = contained.get(child);
        if (ref === undefined)
          throw new SaveFileError(`the object at byte ${at} contains an object that is not in the file`);
        return ref;
      });
      const ref = await this.#put(store, header, references, replace, sum);
      if (header.isContained) contained.set(number, ref);
      onObject(ref);
    }
  }

  async #put(
    store: Store,
    header: ObjectHeader,
    references: ObjectRef[],
    replace: boolean,
    sum: Checksum,
  ): Promise<ObjectRef> {
    const { name, pins = 0, pinnedByName = false, buffers } = header;
    const inband = await readPart(this.#from, header.inband, sum);
    const options: PutOptions = {
      ...(name !== undefined && { name, replace }),
      ...(pinnedByName ? { pin: "name" } : pins > 0 && { pin: true }),
    };
    // A part must end with the last object that contains it.
    const isTransient = name === undefined && options.pin === undefined && isPart(inband);
    const bytes = buffers.reduce((end, length) => bufferStart(end) + length, 0);
    let ref: ObjectRef;
    // An object that is too large for one view is read into private memory first.
    if (bytes === 0 || bytes > MAX_VIEW_BYTES) {
      const parts: Uint8Array[] = [];
      for (const length of buffers) parts.push(await readPart(this.#from, length, sum));
      await verifyChecksum(this.#from, sum);
      const message = { inband, buffers: parts, references };
      ref = isTransient
        ? (await store.internals.writer.putMeasured(message, { timeoutMs: PUT_ASYNC_TIMEOUT_MS })).ref
        : await store.putAsync(message, options);
    } else {
      using draft = store.internals.drafts.allocateMessage({ inband, buffers, references, isTransient }, options);
      let end = 0;
      for (const length of buffers) {
        const start = bufferStart(end);
        end = start + length;
        await this.#fill(draft.view.subarray(start, end), sum);
      }
      await verifyChecksum(this.#from, sum);
      ref = draft.seal();
    }
    for (let more = pinnedByName ? pins : pins - 1; more > 0; more--) store.pin(ref);
    return ref;
  }

  async #fill(target: Uint8Array, sum: Checksum): Promise<void> {
    if ((await this.#from.fill(target)) < target.length) throw truncatedError(this.#from);
    sum.add(target);
  }
}

async function readHeader(
  from: ByteReader,
): Promise<{ header: StoreHeader | ObjectHeader | EndHeader; sum: Checksum }> {
  const at = from.position;
  const sum = new Checksum();
  const bytes = await readPart(from, readWord(await readPart(from, 4, sum)), sum);
  return { header: decodeHeader(bytes, at), sum };
}

async function verifyChecksum(from: ByteReader, sum: Checksum): Promise<void> {
  const word = await readPart(from, 4);
  if (readWord(word) !== sum.value) throw new SaveFileError(`the record that ends at byte ${from.position} is damaged`);
}

/** Reads exactly `length` bytes, and adds them to `sum`. */
async function readPart(from: ByteReader, length: number, sum?: Checksum): Promise<Uint8Array> {
  const part = await from.take(length);
  if (part.length < length) throw truncatedError(from);
  sum?.add(part);
  return part;
}

function truncatedError(from: ByteReader): SaveFileError {
  return new SaveFileError(`the file is cut off at byte ${from.position}`);
}
