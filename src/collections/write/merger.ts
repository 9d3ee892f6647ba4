import type { Gathered } from "../../codec/wire/parts.ts";
import * as f from "../format.ts";
import { Cursor, Items } from "../read/cursor.ts";
import { keysAt, START } from "./builder.ts";
import { CopyLimit, EntryCopier } from "./entry-copier.ts";
import { IndexBuilder, seedsFrom } from "./index-builder.ts";
import { copyOf, RangeArea } from "./range-area.ts";
import type { Usage } from "./usage.ts";
import { EntryValueWriter } from "./value-writer.ts";

/** From this size, comparing a rewritten entry with its original is cheaper than keeping a copy of it. */
const MIN_COMPARED_BYTES = 1024;

/** Adds an item of a table. Throws a DecodeError if that is damaged, after which the merger must not be used. */
export type Copy = (item: number) => void;

/**
 * Lays out a table of entries from other maps or sets, without decoding them. An entry whose bytes stay the same is not
 * copied yet, so the sources must stay readable until the result has been stored, or passed to `materialize`.
 */
export class Merger {
  readonly #entries = new RangeArea();
  readonly #buffers = new RangeArea(f.BUFFER_ALIGNMENT);
  readonly #writer: EntryValueWriter;
  readonly #isLayer: boolean;

  /** See `Builder` for `isLayer`. */
  constructor(isLayer = false) {
    this.#writer = new EntryValueWriter(isLayer, this.#buffers);
    this.#isLayer = isLayer;
  }

  get count(): number {
    return this.#entries.count;
  }

  get refs(): f.Layout["refs"] {
    return this.#writer.refs;
  }

  /** The size of the entries so far, with their large buffers. */
  get entryBytes(): number {
    return this.#entries.bytes + this.#buffers.bytes;
  }

  copierFrom(source: f.Layout): Copy {
    return this.#isLayer && this.#writer.adoptShapes(source) ? this.#keeping(source) : this.#rewriting(source);
  }

  /** Like `copierFrom`, but continues the source's strings and shapes if that pays. It must be the first call. */
  copierFromBase(source: f.Layout, usage: Usage): Copy {
    if (!usage.isWorthKeeping()) return this.#rewriting(source);
    this.#writer.adoptUsed(source, usage);
    const [keep, rewrite] = [this.#keeping(source), this.#rewriting(source)];
    return item => (usage.canKeep[item] === 1 ? keep(item) : rewrite(item));
  }

  #keeping(source: f.Layout): Copy {
    const items = new Items(source.entries);
    const cursor = new Cursor();
    const limit = new CopyLimit(source);
    return item => {
      cursor.open(items, item);
      limit.spend(cursor.end - cursor.p, cursor);
      this.#entries.add(cursor.bytes, items.offsets[item]!, cursor.end);
    };
  }

  #rewriting(source: f.Layout): Copy {
    const writer = this.#writer;
    const entries = this.#entries;
    const copier = new EntryCopier(source, writer);
    const [offsets, chunkNumbers, chunks] = source.entries;
    return item => {
      const size = writer.close(START, copier.copy(item, START, entries.count));
      const chunk = chunks[chunkNumbers[item]!]!;
      const start = offsets[item]!;
      const isSame =
        size >= MIN_COMPARED_BYTES &&
        Buffer.compare(writer.bytes.subarray(0, size), chunk.subarray(start, start + size)) === 0;
      if (isSame) entries.add(chunk, start, start + size);
      else entries.addCopy(writer.view, size);
    };
  }

  /** Indexes the entries in their order, trying `seed` first. Returns null if a key is repeated. */
  *finish(seed: number, slotsPerEntry?: number): Generator<void, f.Layout<Gathered> | null> {
    const keys = keysAt(this.count, this.#entries.opener());
    const indexer = yield* IndexBuilder.build(keys, seedsFrom(seed), slotsPerEntry);
    if (indexer.winners !== null) return null;
    const entries = this.#entries.area();
    return {
      version: this.#writer.version,
      entries,
      ...this.#writer.tables(),
      ...(this.#buffers.count > 0 && { buffers: this.#buffers.area() }),
      index: indexer.finish(entries),
      seed: indexer.seed,
    };
  }
}

/** Copies the result of a `Merger` into private memory. Yields between steps. */
export function* materialize(layout: f.Layout<Gathered>): Generator<void, f.Layout> {
  const { buffers, ...rest } = layout;
  return { ...rest, entries: yield* copyOf(layout.entries), ...(buffers && { buffers: yield* copyOf(buffers) }) };
}
