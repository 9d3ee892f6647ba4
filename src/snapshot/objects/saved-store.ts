import { SNIFF_BYTES } from "../../formats/chunks.ts";
import { withBriefLockWaits } from "../../native/lock-waits.ts";
import type { Store } from "../../store/store.ts";
import type { ByteReader } from "../format/bytes.ts";
import { Pace } from "../format/pace.ts";
import { isPinned, PinnedRecords } from "../format/pinned-records.ts";
import { RecordReader } from "../format/read-records.ts";
import {
  MAX_STORE_HEADER_BYTES,
  messageBytes,
  type ObjectHeader,
  SaveFileError,
  START,
  type StoreHeader,
  type StructureHeader,
  type StructureRecord,
  unknownStartError,
} from "../format/save-format.ts";
import { SmallRecord } from "../format/small-record.ts";
import { ObjectLoader, type ObjectSettings } from "./load-objects.ts";

export interface LoadSettings extends ObjectSettings {
  /** See `StructureLoader.restore`. Without it, counters and channels are left out. */
  restore?: (record: StructureRecord, number: number) => Promise<boolean>;
  /** The result of `verify`. Without it, all records are loaded in the order of the file. */
  pinned?: PinnedRecords | undefined;
  /** The number of records that earlier loaders have completed, counted across both passes. */
  completed?: number;
  /** Called with the new value of `completed` whenever it advances. */
  onCompleted?: (records: number) => void;
  /** Called between slices. It may throw to stop the load. */
  onPause?: (objects: number) => void;
}

/** Returns true if it has handled the record. */
type Visit = (header: ObjectHeader | StructureHeader, number: number) => boolean;

/** A saved file that is read once: by either `verify` or `load`. */
export class SavedStore {
  readonly #records: RecordReader;
  /** The position after the first header. */
  readonly #start: number;
  readonly header: StoreHeader;
  /** `EndHeader.cache`, after the pass. */
  cacheState: unknown;
  /** The number of objects and structure records that `load` left out. */
  skipped = 0;
  #objects = 0;
  #passes = 1;
  #earlierBytes = 0;

  private constructor(records: RecordReader, header: StoreHeader) {
    this.#records = records;
    this.header = header;
    this.#start = records.position;
  }

  /** Reads the file header. If the format is wrong, `explain` may name the actual one. @throws SaveFileError */
  static async open(from: ByteReader, explain?: (head: Uint8Array) => string | undefined): Promise<SavedStore> {
    const start = await from.take(START.length);
    if (Buffer.compare(start, START) !== 0)
      throw unknownStartError(start, explain?.(Buffer.concat([start, await from.take(SNIFF_BYTES)])));
    const records = new RecordReader(from);
    const header = await records.header();
    await records.end();
    if (!("store" in header) || from.position > MAX_STORE_HEADER_BYTES)
      throw new SaveFileError("the file does not begin with a store header");
    return new SavedStore(records, header);
  }

  /** The bytes read so far, divided by the number of passes. */
  get progress(): number {
    return Math.floor((this.#earlierBytes + this.#records.position) / this.#passes);
  }

  /** Identifies the file's contents, after the pass. */
  get digest(): string {
    return `${this.#records.digest.toString(16)}-${this.#records.position}`;
  }

  /** Checks all records without loading any. `check` gets each header. @throws SaveFileError */
  async verify(check: (header: ObjectHeader | StructureHeader) => void, onPause: () => void): Promise<PinnedRecords> {
    const pace = new Pace(onPause);
    const pinned = new PinnedRecords();
    await this.#each(pace, header => {
      check(header);
      pinned.add(header, this.#objects);
      return true;
    });
    return pinned;
  }

  /**
   * Loads the file into a store opened with `openMessages`, and returns the number of objects. Each checksum is
   * verified before the object becomes visible.
   *
   * @throws SaveFileError, and the errors of `Store.put`
   */
  async load(store: Store, replace: boolean, settings: LoadSettings = {}): Promise<number> {
    const { completed = 0, onCompleted, onPause, restore, pinned } = settings;
    let loaded = 0;
    const pace = new Pace(() => onPause?.(loaded));
    using objects = new ObjectLoader(store, this.#records, pace, replace, settings);
    const count = (header: ObjectHeader, isLoaded: boolean | undefined) => {
      if (isLoaded) loaded++;
      else if (isLoaded === false) this.skipped++;
      // In a cache, even a pinned object is optional.
      if (isLoaded === false && settings.converter !== undefined && isPinned(header)) settings.conflicts?.noteLeftOut();
    };
    const finish = (header: ObjectHeader | StructureHeader, step: number) => {
      objects.endContainer(header);
      // Don't checkpoint while objects await their container: they are freed if this process dies, so a resumed load
      // must store them again.
      if (step > completed && !objects.awaitsContainer) onCompleted?.(step);
      return true;
    };
    if (pinned !== undefined && pinned.count > 0 && pinned.count < pinned.total) this.#passes = 2;
    for (let pass = 0; pass < this.#passes; pass++) {
      this.#earlierBytes = pass * this.#records.position;
      if (pass > 0) this.#records.seek(this.#start);
      const first = pass * (pinned?.total ?? 0);
      const isKept = (header: ObjectHeader | StructureHeader) =>
        isPinned(header) || (pinned?.has(this.#objects) ?? "isContained" in header);
      const isDue = (header: ObjectHeader | StructureHeader) => this.#passes === 1 || isKept(header) === (pass === 0);
      const visit: Visit = (header, number) => {
        if (!isDue(header) || (first + number <= completed && !("isContained" in header)))
          return finish(header, first + number);
        if (!(header instanceof SmallRecord)) return false;
        const isLoaded = objects.loadSmall(header);
        count(header, isLoaded);
        return isLoaded !== undefined && finish(header, first + number);
      };
      await this.#each(pace, visit, async (header, number) => {
        objects.isOptional = !isKept(header) || settings.converter !== undefined;
        if ("structure" in header) {
          const refs = objects.referencesOf(header);
          if (refs === undefined) settings.conflicts?.noteLeftOut();
          if (!(refs && (await restore?.({ fields: header.structure, objects: refs }, number)))) this.skipped++;
        } else if (first + number <= completed) await objects.recall(header, this.#objects);
        else count(header, await objects.load(header, this.#objects));
        finish(header, first + number);
      });
    }
    return loaded;
  }

  /**
   * Calls `visit` for each record up to the last, and `read` for those that it declines. For an object, `read` must
   * read the rest of the record. Runs of small records are visited without an `await`, and must not block on a lock.
   */
  async #each(
    pace: Pace,
    visit: Visit,
    read?: (header: ObjectHeader | StructureHeader, number: number) => Promise<void>,
  ): Promise<void> {
    const records = this.#records;
    let number = 1;
    const visitSmall = (header: ObjectHeader) => visit(header, number);
    const visitRun = () => {
      while (records.trySmall(visitSmall)) {
        number++;
        this.#objects++;
        if (pace.isDue()) return true;
      }
      return false;
    };
    for (this.#objects = 0; ; number++) {
      while (read === undefined ? visitRun() : withBriefLockWaits(visitRun)) await pace.pause();
      const header = await records.header();
      if (!("inband" in header)) await records.end();
      if ("store" in header) throw new SaveFileError(`the record at byte ${records.at} is not an object`);
      if ("objects" in header) {
        if (header.objects !== this.#objects)
          throw new SaveFileError(`the file has ${this.#objects} objects of ${header.objects}`);
        this.cacheState = header.cache;
        return;
      }
      if (header.contains?.some(child => child >= this.#objects)) throw records.missingChildError();
      if (!visit(header, number)) await read!(header, number);
      else if ("inband" in header) await records.skipToEnd(messageBytes(header), pace);
      if ("inband" in header) this.#objects++;
      if (pace.isDue()) await pace.pause();
    }
  }
}
