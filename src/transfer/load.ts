import { SNIFF_BYTES } from "../formats/file-formats.ts";
import type { Store } from "../store/store.ts";
import type { ByteReader } from "./bytes.ts";
import { ObjectLoader, type ObjectSettings } from "./load-objects.ts";
import { Pace } from "./pace.ts";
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
  /** The number of records that earlier loaders have completed. */
  completed?: number;
  /** Called with each later value for `completed`. */
  onCompleted?: (records: number) => void;
  /** Called between slices. It may throw to stop the load. */
  onPause?: (objects: number) => void;
}

/** One pass over a saved file: either `verify` or `load`. */
export class SavedStore {
  readonly #records: RecordReader;
  readonly header: StoreHeader;
  /** `EndHeader.cache`, after the pass. */
  cacheState: unknown;
  /** The number of objects and structure records that `load` left out. */
  skipped = 0;
  #objects = 0;

  private constructor(records: RecordReader, header: StoreHeader) {
    this.#records = records;
    this.header = header;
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

  /** The bytes read so far. */
  get position(): number {
    return this.#records.position;
  }

  /** Identifies the file's contents, after the pass. */
  get digest(): string {
    return `${this.#records.digest.toString(16)}-${this.position}`;
  }

  /** Checks all records without loading any. `check` gets each header. @throws SaveFileError */
  async verify(check: (header: ObjectHeader | StructureHeader) => void, onPause: () => void): Promise<void> {
    const pace = new Pace(onPause);
    await this.#each(pace, async header => {
      if ("inband" in header) await this.#records.skipToEnd(messageBytes(header), pace);
      check(header);
    });
  }

  /**
   * Loads the file into a store opened with `openMessages`, and returns the number of objects. Each checksum is verified
   * before the object becomes visible.
   *
   * @throws SaveFileError, and the errors of `Store.put`
   */
  async load(store: Store, replace: boolean, settings: LoadSettings = {}): Promise<number> {
    const { completed = 0, onCompleted, onPause, restorer } = settings;
    let loaded = 0;
    const pace = new Pace(() => onPause?.(loaded));
    using objects = new ObjectLoader(store, this.#records, pace, replace, settings);
    const restore = async (header: StructureHeader, number: number) => {
      const refs = objects.referencesOf(header);
      if (!(refs && (await restorer?.restore({ fields: header.structure, objects: refs }, number)))) this.skipped++;
      objects.endContainer(header);
    };
    await this.#each(pace, async (header, number) => {
      const isCompleted = number <= completed;
      if ("structure" in header) {
        if (!isCompleted) await restore(header, number);
      } else if (isCompleted) await objects.recall(header, this.#objects);
      else if (await objects.load(header, this.#objects)) loaded++;
      else this.skipped++;
      // Objects that wait for their container don't outlive this process, so a successor must load them again.
      if (!isCompleted && !objects.awaitsContainer) onCompleted?.(number);
    });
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
