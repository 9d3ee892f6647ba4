import { attempt } from "../base/attempt.ts";
import { envelopeOf } from "../codec/wire/envelope.ts";
import { DATA_BYTES, Exchange, ObjectRow } from "../native/layout.ts";
import { REF_WORDS } from "../native/ref-id.ts";
import { gateOf, refsOf, structuresOf } from "../store/access.ts";
import { ObjectRows } from "../store/admin/object-info.ts";
import type { Store } from "../store/store.ts";
import { STRUCTURE_MARK } from "../store/structure-name.ts";
import type { CachedObjects } from "../store/write/cached-objects.ts";
import { type Entry, NO_SLOTS, unpackEntry } from "./entry.ts";
import { EntryBytes } from "./entry-bytes.ts";
import type { Invalidations } from "./invalidations.ts";
import { isFailedName } from "./names.ts";
import { Sweep } from "./stats.ts";

/** In an emptier cache, dead entries are in nobody's way. */
const MIN_FILL = 2 / 3;
/** Passes per capacity of growth. With more than 3, a pass that starts at `MIN_FILL` ends before the cache is full. */
const PACE = 4;
/** A cache that is full of live entries does not grow, so it is swept only this slowly. */
const ENTRIES_PER_WRITE = 1 / 32;
/** Limits the pause of a write that spends saved credit. */
const MAX_BURST = 4096;
const ROWS = 64;

/** What the sweeper needs of `Entries`, which owns it. */
interface Entries {
  readonly store: Store;
  readonly objects: CachedObjects;
  readonly invalidations: Invalidations;
  clock(): number;
  revalidate(entry: Entry, levels: readonly number[]): boolean;
  isServable(entry: Entry): boolean;
}

/**
 * Frees entries whose tag or namespace was invalidated, which the core's eviction cannot tell from live ones. Writers
 * do that, in proportion to the space that they take. They share one cursor without a lock: a race only repeats work.
 */
export class Sweeper {
  readonly #entries: Entries;
  readonly #shared: Float64Array;
  readonly #bytes: EntryBytes;
  readonly #rows = new ObjectRows(ROWS);
  readonly #id = new Uint32Array(REF_WORDS);
  #writes = 0;

  constructor(entries: Entries, shared: Float64Array) {
    this.#entries = entries;
    this.#shared = shared;
    this.#bytes = new EntryBytes(structuresOf(entries.store).segment.data);
  }

  /** Call it after an invalidation. */
  request(isClear = false): void {
    if (isClear) this.#shared[Sweep.LAST_CLEAR] = this.#entries.invalidations.sequence;
    this.#shared[Sweep.IS_REQUESTED] = 1;
    this.#earn();
  }

  beforeWrite(): void {
    this.#writes++;
    if (!this.#entries.store.closed && this.#isPending) this.#sweep();
  }

  get #isPending(): boolean {
    return this.#shared[Sweep.IS_REQUESTED]! + this.#shared[Sweep.CURSOR]! > 0;
  }

  #sweep(): void {
    const shared = this.#shared;
    for (let left = MAX_BURST + this.#earn(); left > 0 && this.#isPending; left -= ROWS) {
      if (shared[Sweep.FILL]! < MIN_FILL || shared[Sweep.CREDIT]! <= 0) return;
      gateOf(this.#entries.store).tryNow(() => this.#step());
      this.#earn();
    }
  }

  /** Adds to the number of entries that may be examined, and returns the increase. */
  #earn(): number {
    const shared = this.#shared;
    const { core, at, counts } = structuresOf(this.#entries.store).segment;
    const fill = core.plasmid_fill(at) / 2 ** 30;
    const objects = counts[Exchange.buffers / 4]!;
    const gain = PACE * objects * Math.max(0, fill - shared[Sweep.FILL]!) + ENTRIES_PER_WRITE * this.#writes;
    shared[Sweep.CREDIT] = Math.min(shared[Sweep.CREDIT]! + gain, 2 * objects);
    shared[Sweep.FILL] = fill;
    this.#writes = 0;
    return gain;
  }

  #step(): void {
    const { segment } = structuresOf(this.#entries.store);
    const rows = this.#rows;
    const cursor = Uint32Array.of(this.#shared[Sweep.CURSOR]!);
    const isFirst = cursor[0] === 0;
    rows.count = segment.check(segment.core.plasmid_scan(segment.at, 0, null, 0, cursor, rows.words, ROWS));
    if (isFirst) this.#shared[Sweep.IS_REQUESTED] = 0;
    this.#shared[Sweep.CURSOR] = cursor[0]!;
    this.#shared[Sweep.CREDIT]! -= rows.count;
    this.freeDead(rows);
  }

  /** Frees by ref, so that a new value under the same name is not affected. */
  freeDead(rows: ObjectRows): void {
    const entries = this.#entries;
    for (let row = 0; row < rows.count; row++) {
      const entry = this.#entryAt(rows, row);
      if (entry === undefined) continue;
      const { freshUntil, grace } = entry;
      const isAlive = this.#revalidate(entry, rows, row);
      if (isAlive && entry.freshUntil === freshUntil) continue;
      const ref = refsOf(entries.store).borrowAt(this.#id);
      const life = isAlive ? entry.freshUntil + grace - entries.clock() : 0;
      if (life > 0) entries.objects.expire(ref, life);
      else entries.store.free(ref);
    }
  }

  /** Whether a row is an entry without a value to serve: a deleted or expired one, or a computation's error. */
  lacksValue(rows: ObjectRows, row: number): boolean {
    const entry = this.#entryAt(rows, row);
    if (entry === undefined) return false;
    const isError = isFailedName(String.fromCharCode(rows.bytes[row * ObjectRow.size + ObjectRow.name]!));
    return isError || !this.#revalidate(entry, rows, row) || !this.#entries.isServable(entry);
  }

  /** Leaves the row's ref in `#id`. */
  #entryAt(rows: ObjectRows, row: number): Entry | undefined {
    const first = rows.bytes[row * ObjectRow.size + ObjectRow.name];
    if (rows.word(row, ObjectRow.nameBytes) === 0 || first === STRUCTURE_MARK) return undefined;
    for (let i = 0; i < REF_WORDS; i++) this.#id[i] = rows.word(row, 4 * i);
    // Another key's value must not fail a write, even if this process cannot decode it.
    return attempt(() => this.#read(this.#id));
  }

  #revalidate(entry: Entry, rows: ObjectRows, row: number): boolean {
    const mayBeCleared = entry.since < this.#shared[Sweep.LAST_CLEAR]!;
    const levels = mayBeCleared ? this.#entries.invalidations.levelsOfName(rows.names(row).name!) : NO_SLOTS;
    return this.#entries.revalidate(entry, levels);
  }

  /** Avoids a normal read, which decodes the value and protects it from eviction. */
  #read(id: Uint32Array): Entry | undefined {
    const { store } = this.#entries;
    const { core, at, data } = structuresOf(store).segment;
    const length = core.plasmid_copy_inband(at, id, null, 0);
    const large = length > DATA_BYTES ? Buffer.allocUnsafe(length) : undefined;
    if (length < 0 || (large && core.plasmid_copy_inband(at, id, large, length) !== length)) return undefined;
    const start = envelopeOf(large ?? data, 0, length)?.start ?? 0;
    const entry = (large ? new EntryBytes(large) : this.#bytes).parse(start, length);
    return entry ?? store.lease(refsOf(store).borrowAt(id)).useInternally(unpackEntry);
  }
}
