// What a store remembers about the files that were loaded into it. docs/internals/format.md has the layouts.

import { basename } from "node:path";
import { arrayOver, type LiveBytes } from "../native/views.ts";
import { xxHash32, xxHash64 } from "../runtime/values/hash.ts";
import { inspectorOf, structuresOf } from "../store/access.ts";
import { InternalName } from "../store/admin/internal-objects.ts";
import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { PermitQueue } from "../sync/permit-queue.ts";
import { placeOf, SnapshotFile } from "./file.ts";
import type { StoreHeader } from "./format/save-format.ts";

export const LoadState = {
  NONE: 0,
  /** A load is running, or it failed and left the store incomplete. */
  BEGUN: 1,
  DONE: 2,
  /** The file is damaged, so a save may set it aside. */
  REFUSED: 3,
} as const;

export type LoadState = (typeof LoadState)[keyof typeof LoadState];

/** Indexes of 32-bit words. Word 0 is the structure's format version. */
const STATE = 1;
const COMPLETED = 2;
/** Indexes of 64-bit words. */
const SAVE = 2;
const JOURNAL = 3;
/** The mark of a path uses the last three words differently. */
const GENERATION = 2;
const FINGERPRINT = 2;
const SAVED_AT = 6;
/** Where releases 0.6 to 0.8 left the fingerprint after a load with conflicts. */
const PARTIAL_FINGERPRINT = 4;
/** The mark of an outcome identifies the last file that was loaded completely. */
const DIGEST = 2;
const VERSION = 4;
/** Index of the 32-bit word with `Conflicts.flags`, in the marks of contents and of outcomes. */
const CONFLICTS = 6;
const BYTES = 40;
const LOG_BYTES = 4096;

const LOCK_NAME: string = InternalName.load;
/** The complete loads from stores with other names share one mark, because there may be any number of them. */
const OTHER_STORES = "loaded other";
const SHOWN_CHARACTERS = 64;

/** The state of a load, in shared memory. */
export class Mark implements Disposable {
  readonly #store: Store;
  readonly #structure: SharedStructure;
  readonly #words: Uint32Array;

  private constructor(store: Store, name: string, bytes = BYTES) {
    const layout = { bytes, isPersistent: true, isPassive: true, outlivesStore: true };
    this.#store = store;
    this.#structure = structuresOf(store).open(StructureKind.snapshot, name, layout)!;
    this.#words = arrayOver(Uint32Array, this.#structure.buffer);
  }

  /** The mark of a canonical path, whatever its file contains now or later. @throws StoreFullError */
  static ofPath(store: Store, path: string): Mark {
    return new Mark(store, nameOf(path));
  }

  /** The mark of a file's contents, since its path may differ between containers. @throws StoreFullError */
  static ofContents(store: Store, digest: string, hasLog = false): Mark {
    return new Mark(store, digest, hasLog ? BYTES + LOG_BYTES : BYTES);
  }

  /** The mark for the channels and counters of a saved store, which all of its files share. @throws StoreFullError */
  static ofOrigin(store: Store, origin: string): Mark {
    return new Mark(store, `origin ${xxHash64(origin).toString(16)}`);
  }

  /** Records that a load of a file has finished, with these `Conflicts.flags`. @throws StoreFullError */
  static noteOutcome(store: Store, header: StoreHeader, { digest, version = 0n }: FileId, flags: number): void {
    using mark = new Mark(store, flags === 0 && header.store !== store.name ? OTHER_STORES : outcomeName(header));
    Atomics.or(mark.#words, CONFLICTS, flags);
    mark.completed = xxHash32(`${header.generation} ${header.place}`) || 1;
    if (flags !== 0) return;
    const words = arrayOver(BigUint64Array, mark.#structure.buffer);
    Atomics.store(words, DIGEST, xxHash64(digest!));
    Atomics.store(words, VERSION, version);
  }

  get conflicts(): Uint32Array {
    return this.#words.subarray(CONFLICTS, CONFLICTS + 1);
  }

  get log(): Uint8Array {
    return arrayOver(Uint8Array, this.#structure.buffer).subarray(BYTES);
  }

  get state(): LoadState {
    return Atomics.load(this.#words, STATE) as LoadState;
  }

  set state(state: LoadState) {
    Atomics.store(this.#words, STATE, state);
  }

  /** The number of records that need not be loaded again. */
  get completed(): number {
    return Atomics.load(this.#words, COMPLETED);
  }

  set completed(records: number) {
    Atomics.store(this.#words, COMPLETED, records);
  }

  /** The generation of the last file that the store has saved to the path. */
  get generation(): number {
    return Atomics.load(this.#words, GENERATION);
  }

  /** Call it once the store's own file is at the path. `startMs` is the Unix time at which its save began. */
  noteSaved(generation: number, startMs: number): void {
    // A race can only leave a lower generation, which makes `isMismatchAt` less strict until the next save.
    if (generation > this.generation) Atomics.store(this.#words, GENERATION, generation);
    Atomics.store(this.#words, SAVED_AT, startMs / 1000);
    this.noteLoaded();
  }

  /** Records the fingerprint of the loaded file, or clears it if `file` is omitted. */
  noteLoaded(file?: SnapshotFile): void {
    Atomics.store(arrayOver(BigUint64Array, this.#structure.buffer), FINGERPRINT, file?.fingerprint() ?? 1n);
  }

  /** The loaded file's fingerprint. It is 1 once cleared, as by a save, and 0 if never set, as with release 0.4. */
  get fingerprint(): bigint {
    const words = arrayOver(BigUint64Array, this.#structure.buffer);
    return Atomics.load(words, FINGERPRINT) || Atomics.load(words, PARTIAL_FINGERPRINT);
  }

  /** Whether there is a file at `path` that is neither the one that the store loaded nor its latest save. */
  isMismatchAt(path: string): boolean {
    // Read the mark first, because a save changes it after the file.
    const [loaded, latest, latestAt] = [this.fingerprint, this.generation, 1000 * Atomics.load(this.#words, SAVED_AT)];
    using file = SnapshotFile.open(path);
    if (file === undefined) return false;
    const { origin, generation, place } = file.header() ?? {};
    // A file that release 0.4 saved from this store has no generation.
    const isLatest =
      generation === undefined ? file.savedAt() > latestAt : generation >= latest && place === placeOf(path);
    return !(origin === inspectorOf(this.#store).id && isLatest) && file.fingerprint() !== loaded;
  }

  /** Records the id of the first save that is loaded. Returns whether that is `save`. */
  isFirstSave(save: number): boolean {
    const owner = Atomics.compareExchange(arrayOver(BigInt64Array, this.#structure.buffer), SAVE, 0n, BigInt(save));
    return owner === 0n || owner === BigInt(save);
  }

  /** Two words in which a loader records its progress with counters, in case it dies. */
  get journal(): BigInt64Array {
    return arrayOver(BigInt64Array, this.#structure.buffer).subarray(JOURNAL);
  }

  [Symbol.dispose](): void {
    structuresOf(this.#store).close(this.#structure);
  }
}

/** Like `Mark.ofPath(…).state`, but creates nothing, so it works in a full store. */
export function stateOf(store: Store, path: string): LoadState {
  return (wordsOf(store, nameOf(path))?.[STATE] as LoadState | undefined) ?? LoadState.NONE;
}

/** The digest of a file's contents, and its `SnapshotFile.version`. Either identifies it. */
export type FileId = { digest?: string | undefined; version?: bigint | undefined };

/** Whether the marks prove that the store has loaded all pinned data of this very file. */
export function hasLoaded(store: Store, header: StoreHeader, { digest, version }: FileId): boolean {
  const outcome = wordsOf(store, outcomeName(header));
  for (const words of [outcome, wordsOf(store, OTHER_STORES)]) {
    const ids = words && new BigUint64Array(words.buffer);
    if (ids && (ids[VERSION] === version || (digest !== undefined && ids[DIGEST] === xxHash64(digest)))) return true;
  }
  // Release 0.6 records the digest only in the mark of the contents. That also outlasts the load of another file.
  const contents = digest === undefined ? undefined : wordsOf(store, digest);
  return contents?.[STATE] === LoadState.DONE && contents[CONFLICTS] === 0 && outcome?.[CONFLICTS] === 0;
}

/** Returns a copy of a mark's words, if it exists. */
function wordsOf(store: Store, name: string): Uint32Array | undefined {
  const read = (buffer: LiveBytes) => arrayOver(Uint32Array, buffer, 0, BYTES / 4).slice();
  return structuresOf(store).peek(StructureKind.snapshot, name, read);
}

const outcomeName = ({ origin, store }: StoreHeader): string => `loaded ${xxHash64(origin ?? store).toString(16)}`;

function nameOf(path: string): string {
  return `${basename(path).slice(0, SHOWN_CHARACTERS).toWellFormed()} ${xxHash64(path).toString(16)}`;
}

/** Waits until no other load of this store runs. Not a `Lock`, which reports a deadlock if a load calls `save`. */
export async function takeTurn(store: Store, signal: AbortSignal | undefined, name = LOCK_NAME): Promise<Disposable> {
  const queue = PermitQueue.of(store, StructureKind.lock, name);
  const request = { low: 0, high: 0, permits: 1, limit: 1 };
  const claim = queue.tryTake(request) ?? (await queue.take(request, { signal }));
  return { [Symbol.dispose]: () => queue.release(claim) };
}
