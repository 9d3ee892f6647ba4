import { NameTakenError } from "../../base/errors.ts";
import { warnOnce } from "../../base/warnings.ts";
import { ItemFlag } from "../../native/code.ts";
import { isFull } from "../../native/failure.ts";
import type { EncodedValue } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { deepEquals } from "../../runtime/values/values.ts";
import { attachmentOf, refsOf, structuresOf, valuesOf } from "../../store/access.ts";
import type { PutOptions } from "../../store/options.ts";
import type { Store } from "../../store/store.ts";
import { type WaitOptions, WITHOUT_COPY } from "../../store/wait/wait-options.ts";
import { bufferStart, MAX_VIEW_BYTES, type MessageLayout } from "../../store/write/drafts.ts";
import type { SavedEntries } from "../caches/saved-entries.ts";
import type { Pace } from "../format/pace.ts";
import { isPinned } from "../format/pinned-records.ts";
import type { RecordReader } from "../format/read-records.ts";
import { deadRefIn, messageBytes, type ObjectHeader, type StructureHeader } from "../format/save-format.ts";
import type { SmallRecord } from "../format/small-record.ts";
import type { Conflicts } from "./conflicts.ts";
import type { SharedRefs } from "./shared-refs.ts";

export interface ObjectSettings {
  /** Leaves out an object whose name is taken, instead of throwing NameTakenError. */
  keepsExisting?: boolean;
  /** Leaves out the pinned objects without a name. An object that contains one gets a copy that is not pinned. */
  skipsUnnamed?: boolean;
  /** Ends a wait for space. */
  signal?: AbortSignal | undefined;
  /** Called with each new object. The store retains only those that are pinned or contained in another. */
  onObject?: ((ref: ObjectRef) => void) | undefined;
  /** Stores some named objects in another form. */
  converter?: SavedEntries | undefined;
  /** Records the loaded objects that several records may contain, so that a resumed load need not store them again. */
  journal?: SharedRefs | undefined;
  conflicts?: Conflicts | undefined;
  /** Makes room after a put has failed. Returns whether to try again. */
  growFor?: (error: unknown) => boolean;
}

/** How long an object waits for space. Most often the store is simply too small. */
export const SPACE_TIMEOUT_MS = 2000;

/** The options of an object that has no name or pins, and is freed as soon as nothing retains it. */
const TRANSIENT: PutOptions = {};

/** Loads the objects of a saved file. Call an async method after reading a record's header; it reads the rest. */
export class ObjectLoader implements Disposable {
  /** Whether the current record is left out if it does not fit, instead of waiting for space and then failing. */
  isOptional = false;
  readonly #store: Store;
  readonly #records: RecordReader;
  readonly #pace: Pace;
  readonly #replace: boolean;
  readonly #settings: ObjectSettings;
  // Loaded objects by number, or null if they did not fit. Any later record may contain an object in `#shared`, but
  // only one record contains an object in `#sole`.
  readonly #shared = new Map<number, ObjectRef | null>();
  readonly #sole = new Map<number, ObjectRef | null>();

  constructor(store: Store, records: RecordReader, pace: Pace, replace: boolean, settings: ObjectSettings) {
    this.#store = store;
    this.#records = records;
    this.#pace = pace;
    this.#replace = replace;
    this.#settings = settings;
    attachmentOf(store).spilled.readsFromDisk = true;
  }

  get awaitsContainer(): boolean {
    return this.#sole.size > 0;
  }

  /**
   * Returns true if the object was stored, and false if it was skipped. Returns undefined if it counts as neither: the
   * record is a dead ref, or an earlier, interrupted load has already stored the object.
   */
  async load(header: ObjectHeader, number: number): Promise<boolean | undefined> {
    const { name } = header;
    const { converter, keepsExisting } = this.#settings;
    let isLoaded: boolean | undefined = false;
    if (await this.#findInJournal(header, number)) return undefined;
    if (name !== undefined && converter?.accepts(name)) {
      const copy = await this.#put(header, TRANSIENT);
      isLoaded = copy !== null && converter.convert(name, copy);
      this.#keep(header, number, copy);
    } else if (name !== undefined && keepsExisting && refsOf(this.#store).lookUp(name) !== undefined) {
      await this.#skipTaken(header, number);
    } else if (name === undefined && this.#settings.skipsUnnamed && isPinned(header)) {
      await this.recall(header, number);
    } else {
      const ref = await this.#put(header, this.#optionsOf(header));
      isLoaded = ref?.slot === 0 ? undefined : ref !== null;
      if (isLoaded) this.#settings.onObject?.(ref!);
      this.#keep(header, number, ref);
    }
    return isLoaded;
  }

  /** Synchronous fast path of `load`. Returns undefined if the caller must fall back to `load`. */
  loadSmall(record: SmallRecord): boolean | undefined {
    const { converter, keepsExisting, onObject } = this.#settings;
    const isLoaded = converter?.convertRun(record);
    if (isLoaded !== undefined) return isLoaded;
    const { name, bytes, start, inband, pin } = record;
    if (name !== undefined && converter?.accepts(name)) return converter.convertSmall(name, bytes, start, inband);
    if (name === undefined && this.#settings.skipsUnnamed) return false;
    bytes.copy(structuresOf(this.#store).segment.data, 0, start, start + inband);
    const flags = pin | (name === undefined ? ItemFlag.TRANSIENT : this.#replace ? ItemFlag.REPLACE : 0);
    const ref = valuesOf(this.#store).objectWriter.tryWriteSmall(inband, name, flags);
    if (ref !== undefined) onObject?.(ref);
    if (ref !== undefined) return true;
    if (pin !== 0 && this.#settings.conflicts !== undefined) return undefined;
    return keepsExisting && name !== undefined && refsOf(this.#store).lookUp(name) !== undefined ? false : undefined;
  }

  /** Skips an object that is not to be loaded, but keeps a copy if later records may contain it. */
  async recall(header: ObjectHeader, number: number): Promise<void> {
    if (!header.isContained || header.sole) return this.#records.skipToEnd(messageBytes(header), this.#pace);
    if (await this.#findInJournal(header, number)) return;
    const copy = await this.#put(header, TRANSIENT);
    const named = header.name === undefined ? undefined : this.#store.find(header.name);
    const isSame = copy !== null && named !== undefined && this.#isSame(copy, named);
    this.#keep(header, number, isSame ? named : copy);
    this.#release(isSame ? copy : named);
  }

  /** Returns the objects that a record contains, or undefined if one of them did not fit. @throws SaveFileError */
  referencesOf({ contains = [] }: ObjectHeader | StructureHeader): ObjectRef[] | undefined {
    const refs = contains.map(child => (this.#sole.has(child) ? this.#sole : this.#shared).get(child));
    if (refs.includes(undefined)) throw this.#records.missingChildError();
    return refs.includes(null) ? undefined : (refs as ObjectRef[]);
  }

  /** Releases the objects that only this record contains. */
  endContainer(header: ObjectHeader | StructureHeader): void {
    if (this.#sole.size === 0) return;
    // After a top-level record, release all of `#sole`: leftovers belong to containers that vanished during the save.
    for (const child of "isContained" in header ? (header.contains ?? []) : this.#sole.keys()) {
      this.#release(this.#sole.get(child));
      this.#sole.delete(child);
    }
  }

  [Symbol.dispose](): void {
    for (const refs of [this.#shared, this.#sole]) for (const ref of refs.values()) this.#release(ref);
  }

  async #skipTaken(header: ObjectHeader, number: number): Promise<void> {
    const conflicts = isPinned(header) ? this.#settings.conflicts : undefined;
    if (conflicts === undefined || header.isContained) {
      await this.recall(header, number);
      return conflicts?.add(header.name!, this.#shared.get(number));
    }
    const inband = await this.#records.readBytes(header.inband, this.#pace);
    const [buffers, references] = [await this.#readBuffers(header), this.referencesOf(header)];
    conflicts.add(header.name!, references && { inband, buffers, references });
  }

  /** Reads the rest of a record into private memory. */
  async #readBuffers(header: ObjectHeader): Promise<Uint8Array[]> {
    const buffers: Uint8Array[] = [];
    for (const length of header.buffers) buffers.push(await this.#records.readBytes(length, this.#pace));
    await this.#records.end();
    return buffers;
  }

  async #findInJournal(header: ObjectHeader, number: number): Promise<boolean> {
    const ref = this.#settings.journal?.get(number);
    if (ref === undefined) return false;
    this.#keep(header, number, ref);
    await this.#records.skipToEnd(messageBytes(header), this.#pace);
    return true;
  }

  #optionsOf({ name, pins = 0, pinnedByName }: ObjectHeader): PutOptions {
    if (name === undefined) return pinnedByName || pins > 0 ? { pin: true } : TRANSIENT;
    return { name, replace: this.#replace, pin: pinnedByName ? "name" : pins > 0 };
  }

  #keep({ isContained, sole }: ObjectHeader, number: number, ref: ObjectRef | null): void {
    // The application may free a named object before its container is loaded.
    if (ref !== null) ref.mayBeDead = true;
    if (ref !== null) this.#settings.journal?.set(number, ref);
    if (isContained) (sole ? this.#sole : this.#shared).set(number, ref);
    else this.#release(ref);
  }

  #release(ref: ObjectRef | null | undefined): void {
    if (!this.#store.closed) ref?.[Symbol.dispose]();
  }

  /** Returns null if the object is left out. */
  async #put(header: ObjectHeader, options: PutOptions): Promise<ObjectRef | null> {
    const records = this.#records;
    const references = this.referencesOf(header);
    // With a converter, a named object needs room twice: for a temporary copy, and for the converted one.
    const hasRoom = this.#settings.converter?.hasRoom(messageBytes(header) * (header.name === undefined ? 1 : 2));
    if (references === undefined || hasRoom === false)
      return records.skipToEnd(messageBytes(header), this.#pace).then(() => null);
    const end = records.position + messageBytes(header);
    const inband = await records.readBytes(header.inband, this.#pace);
    const bytes = header.buffers.reduce((end, length) => bufferStart(end) + length, 0);
    // An object that is too large for one view is read into private memory first.
    const inPlace = bytes > 0 && bytes <= MAX_VIEW_BYTES;
    const buffers = inPlace ? [] : await this.#readBuffers(header);
    const dead = header.isContained && header.name === undefined && !inPlace ? deadRefIn(inband) : undefined;
    if (dead !== undefined) return dead;
    for (;;) {
      try {
        const ref = inPlace
          ? await this.#putInPlace({ inband, buffers: header.buffers, references }, options)
          : await this.#putMessage({ inband, buffers, references }, options);
        const pins = options === TRANSIENT ? 0 : (header.pins ?? 0);
        for (let more = header.pinnedByName ? pins : pins - 1; more > 0; more--) this.#store.pin(ref);
        return ref;
      } catch (error) {
        if (!this.isOptional && this.#settings.growFor?.(error)) continue;
        // Another process has taken the name just now, or is writing an object for it.
        const isTaken = error instanceof NameTakenError && this.#settings.keepsExisting === true;
        if (!isTaken && !(isFull(error) && this.isOptional)) throw error;
        if (isTaken && !this.isOptional) this.#settings.conflicts?.add(header.name!);
        if (!isTaken && this.#settings.converter === undefined)
          warnOnce(
            "PLASMID_SNAPSHOT_SKIPPED",
            `The store "${this.#store.name}" is full, so some saved objects that are not pinned were left out.`,
          );
        if (isTaken && header.isContained && (!inPlace || records.position < end)) {
          options = TRANSIENT;
          continue;
        }
        if (records.position <= end) await records.skipToEnd(end - records.position, this.#pace);
        return null;
      }
    }
  }

  #wait(): WaitOptions {
    return { timeout: this.isOptional ? 0 : SPACE_TIMEOUT_MS, signal: this.#settings.signal };
  }

  async #putMessage(message: EncodedValue, options: PutOptions): Promise<ObjectRef> {
    return await this.#store.putAsync(message, { ...options, ...this.#wait(), ...WITHOUT_COPY });
  }

  async #putInPlace(message: MessageLayout, options: PutOptions): Promise<ObjectRef> {
    const { drafts } = valuesOf(this.#store);
    using draft = await drafts.allocateMessageAsync(message, options, () => this.#wait());
    let end = 0;
    for (const length of message.buffers) {
      const start = bufferStart(end);
      end = start + length;
      await this.#records.fill(draft.ownView.subarray(start, end), this.#pace);
    }
    await this.#records.end();
    return draft.seal();
  }

  #isSame(first: ObjectRef, second: ObjectRef): boolean {
    const contentsOf = (message: unknown) => {
      const { inband, buffers, references } = message as EncodedValue;
      return [inband, buffers, references.map(String)];
    };
    const store = this.#store;
    return store
      .lease(first)
      .useInternally(a => store.lease(second).useInternally(b => deepEquals(contentsOf(a), contentsOf(b))));
  }
}
