import { SNIFF_BYTES } from "../formats/file-formats.ts";
import type { Store } from "../store/store.ts";
import type { ByteReader } from "./bytes.ts";
import { ObjectLoader, type ObjectSettings } from "./load-objects.ts";
import { Pace } from "./pace.ts";
import { isPinned, PinnedRecords } from "./pinned-records.ts";
import { RecordReader } from "./read-records.ts";
import {
  messageBytes,
  type ObjectHeader,
  type Restorer,
  SaveFileError,
  START,
  type StoreHeader,
  type StructureHeader,
  unknownStartError,
} from "./save-format.ts";

export interface LoadSettings extends ObjectSettings {
  /** Without it, counters and channels are left out. */
  restorer?: Restorer;
  /** The result of `verify`. Without it, all records are loaded in the order of the file. */
  pinned?: PinnedRecords | undefined;
  /** How far earlier loaders have come. The records of a second pass are numbered on from those of the first. */
  completed?: number;
  /** Called with each later value for `completed`. */
  onCompleted?: (records: number) => void;
  /** Called between slices. It may throw to stop the load. */
  onPause?: (objects: number) => void;
}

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
    if (!("store" in header)) throw new SaveFileError("the file does not begin with a store header");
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
    await this.#each(pace, async header => {
      if ("inband" in header) await this.#records.skipToEnd(messageBytes(header), pace);
      check(header);
      pinned.add(header, this.#objects);
    });
    return pinned;
  }

  /**
   * Loads the file into a store opened with `openMessages`, and returns the number of objects. Each checksum is verified
   * before the object becomes visible.
   *
   * @throws SaveFileError, and the errors of `Store.put`
   */
  async load(store: Store, replace: boolean, settings: LoadSettings = {}): Promise<number> {
    const { completed = 0, onCompleted, onPause, restorer, pinned } = settings;
    let loaded = 0;
    const pace = new Pace(() => onPause?.(loaded));
    using objects = new ObjectLoader(store, this.#records, pace, replace, settings);
    const restore = async (header: StructureHeader, number: number) => {
      const refs = objects.referencesOf(header);
      if (!(refs && (await restorer?.restore({ fields: header.structure, objects: refs }, number)))) this.skipped++;
      objects.endContainer(header);
    };
    if (pinned !== undefined && pinned.count > 0 && pinned.count < pinned.total) this.#passes = 2;
    for (let pass = 0; pass < this.#passes; pass++) {
      this.#earlierBytes = pass * this.#records.position;
      if (pass > 0) this.#records.seek(this.#start);
      this.#objects = 0;
      await this.#each(pace, async (header, number) => {
        const step = number + pass * (pinned?.total ?? 0);
        const isCompleted = step <= completed;
        const isKept = isPinned(header) || (pinned?.has(this.#objects) ?? "isContained" in header);
        objects.isOptional = !isKept || settings.converter !== undefined;
        if (this.#passes > 1 && isKept !== (pass === 0)) {
          if ("inband" in header) await this.#records.skipToEnd(messageBytes(header), pace);
          objects.endContainer(header);
        } else if ("structure" in header) {
          if (!isCompleted) await restore(header, number);
        } else if (isCompleted) await objects.recall(header, this.#objects);
        else {
          const isLoaded = await objects.load(header, this.#objects);
          if (isLoaded) loaded++;
          else if (isLoaded === false) this.skipped++;
        }
        // Objects that wait for their container don't outlive this process, so a successor must load them again.
        if (!isCompleted && !objects.awaitsContainer) onCompleted?.(step);
      });
    }
    return loaded;
  }

  /** Calls `visit` for each record up to the last. For an object, `visit` must read the rest of the record. */
  async #each(
    pace: Pace,
    visit: (header: ObjectHeader | StructureHeader, number: number) => Promise<void>,
  ): Promise<void> {
    const records = this.#records;
    for (let number = 1; ; number++) {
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
      await visit(header, number);
      if ("inband" in header) this.#objects++;
      if (pace.isDue()) await pace.pause();
    }
  }
}
