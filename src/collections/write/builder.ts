import { showValue } from "../../base/arguments.ts";
import { runSteps, runStepsAsync, TIME_SLICE_MS } from "../../base/async/steps.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import { withPath } from "../../codec/wire/errors.ts";
import { elementStep } from "../../codec/wire/path.ts";
import * as f from "../format.ts";
import { hashOf, hashOfAscii } from "../hash.ts";
import { isKey, KEY_TYPES, type Key, pathOfKey } from "../keys.ts";
import { Cursor, Items } from "../read/cursor.ts";
import { ValueReader } from "../read/value-reader.ts";
import { AreaBuilder } from "./area-builder.ts";
import { IndexBuilder, KEYS_PER_STEP, type Keys, seedsFrom } from "./index-builder.ts";
import { sortedOrder } from "./sort.ts";
import { EntryValueWriter } from "./value-writer.ts";

/** An entry starts with its size, for which one byte is reserved. */
export const START = 1;
/** Maximum shapes in a builder that is reused, because each tail stores all of them, even the unused ones. */
const MAX_REUSED_SHAPES = 16;

/** The bytes of an item, with its size. */
export interface Span {
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
}

/** The tables that entries depend on. */
export type Shaped = Pick<f.Layout, "strings" | "shapes" | "buffers" | "refs">;

/** Receives the number and the value of the first entry with a key, and those of a later one. */
export type OnRepeat = (key: Key, entries: [first: number, later: number], values: unknown[]) => void;

/** Builds a collection. Each entry is encoded when it is added, so the source's values need not stay in the heap. */
export class Builder {
  readonly #writer: EntryValueWriter;
  readonly #entries = new AreaBuilder();
  readonly #buffers = new AreaBuilder(f.BUFFER_ALIGNMENT);
  readonly #isLayer: boolean;
  /** A copy of the writer's shapes, which tails share. */
  #shapes: f.Area | undefined;

  /**
   * @param isLayer uses no frequent strings, and a shape for every object. Layers of similar rows then have the same
   * tables, so that merging them only has to copy bytes.
   */
  constructor(isLayer = false) {
    this.#writer = new EntryValueWriter(isLayer, this.#buffers);
    this.#isLayer = isLayer;
  }

  get count(): number {
    return this.#entries.count;
  }

  /** Whether the entries depend only on the shape table, and use no frequent strings, large buffers or refs. */
  get hasOnlyShapes(): boolean {
    return this.#isLayer && this.#buffers.count === 0 && !this.#writer.hasRefs;
  }

  get refs(): f.Layout["refs"] {
    return this.#writer.refs;
  }

  /** The size of the entries so far, with their large buffers. */
  get entryBytes(): number {
    return this.#entries.bytes + this.#buffers.bytes;
  }

  /** Adds a `[key, value]` pair to a map. */
  addEntry(entry: unknown): void {
    if (typeof entry !== "object" || entry === null) {
      throw new InvalidArgumentError(
        `entry ${this.#entries.count} is ${showValue(entry)}`,
        {},
        "pass [key, value] pairs",
      );
    }
    const { 0: key, 1: value } = entry as readonly unknown[];
    const p = this.#writeKey(key);
    try {
      this.#add(this.#writer.writeValue(value, p, this.#entries.count));
    } catch (error) {
      throw withPath(error, "$", pathOfKey(key));
    }
  }

  /** Adds a member to a set. */
  addKey(key: unknown): void {
    this.#add(this.#writeKey(key));
  }

  /** Adds the entry with which a layer deletes a key. */
  addTombstone(key: unknown): void {
    this.#add(this.#writer.writeByte(f.DELETED, this.#writeKey(key)));
  }

  /** Adds an element to a list. */
  addElement(value: unknown): void {
    try {
      this.#add(this.#writer.writeValue(value, START, this.#entries.count));
    } catch (error) {
      throw withPath(error, "$", `$${elementStep(this.#entries.count, undefined)}`);
    }
  }

  /** See `EntryValueWriter.adoptShapes`. */
  adoptShapes(source: Shaped): void {
    this.#writer.adoptShapes({ ...source, version: f.VERSION, entries: new AreaBuilder().area() });
  }

  /** Returns a copy of the shape table, so that adding entries later doesn't change the result. */
  shapes(): Pick<f.Layout, "shapes"> {
    const { items } = this.#writer.shapes;
    if (items.count === 0) return {};
    if (items.count !== this.#shapes?.[0].length) this.#shapes = copyOfArea(items.area());
    return { shapes: this.#shapes };
  }

  /** Returns the last entry of a map or set, which is valid until the next change. */
  last(): Span & { key: Key } {
    const { chunks, offsets, count, lastView: view } = this.#entries;
    const cursor = new Cursor();
    const start = offsets[count - 1]!;
    cursor.bytes = chunks.at(-1)!;
    cursor.view = view;
    cursor.p = start;
    cursor.end = view.byteLength;
    cursor.end = cursor.readEnd();
    return { view, start, end: cursor.end, key: cursor.readKey() };
  }

  /** Removes the entries of a builder that `hasOnlyShapes`. Returns false if it has too many shapes to be used again. */
  clear(): boolean {
    this.#entries.clear();
    return this.#writer.shapes.items.count <= MAX_REUSED_SHAPES;
  }

  #writeKey(key: unknown): number {
    if (isKey(key)) return this.#writer.writeKey(key, START);
    throw new InvalidArgumentError(
      `the key of entry ${this.#entries.count} is ${showValue(key)}`,
      {},
      `use ${KEY_TYPES}`,
    );
  }

  #add(end: number): void {
    const size = this.#writer.close(START, end);
    this.#entries.add(this.#writer.bytes.subarray(0, size));
  }

  finishList(): f.Layout {
    const buffers = this.#buffers.count > 0 && { buffers: this.#buffers.area() };
    return { version: this.#writer.version, entries: this.#entries.area(), ...this.#writer.tables(), ...buffers };
  }

  /** Finishes a map or set. `newSeed` replaces the random source of hash seeds. */
  finishKeyed(sorted: boolean, newSeed?: () => number): f.Layout {
    return runSteps(this.#keyedSteps(sorted, newSeed));
  }

  /** Like `finishKeyed`, but lets the event loop run, because indexing and sorting millions of keys takes seconds. */
  finishKeyedAsync(sorted: boolean, onRepeat?: OnRepeat): Promise<f.Layout> {
    return runStepsAsync(this.#keyedSteps(sorted, undefined, onRepeat), undefined, TIME_SLICE_MS);
  }

  /** Indexes the entries in their current order, trying `seed` first. Returns null if a key is repeated. */
  *finishInOrder(seed: number, slotsPerEntry?: number): Generator<void, f.Layout | null> {
    const indexer = yield* IndexBuilder.build(keysOf(this.#entries.area()), seedsFrom(seed), slotsPerEntry);
    if (indexer.winners !== null) return null;
    return { ...this.finishList(), index: indexer.finish(this.#entries.area()), seed: indexer.seed };
  }

  *#keyedSteps(sorted: boolean, newSeed?: () => number, onRepeat?: OnRepeat): Generator<void, f.Layout> {
    let indexer = yield* IndexBuilder.build(keysOf(this.#entries.area()), newSeed);
    // Rearranging the entries needs about as much memory as the index, so free the index and rebuild it.
    if (indexer.winners !== null || sorted) {
      indexer.discard();
      if (indexer.winners !== null && onRepeat) yield* this.#reportRepeats(indexer.winners, onRepeat);
      if (indexer.winners !== null) this.#removeReplaced(indexer.winners);
      if (sorted) this.#entries.select(yield* sortedOrder(keysOf(this.#entries.area())));
      indexer = yield* IndexBuilder.build(keysOf(this.#entries.area()), newSeed);
    }
    const index = indexer.finish(this.#entries.area());
    return { ...this.finishList(), index, seed: indexer.seed, ...(sorted && { sorted }) };
  }

  *#reportRepeats(winners: Int32Array, onRepeat: OnRepeat): Generator<void, void> {
    const layout = this.finishList();
    const items = new Items(layout.entries);
    const reader = new ValueReader(layout, undefined);
    const read = (entry: number): [Key, unknown] => {
      reader.open(items, entry);
      return [reader.readKey(), reader.readAt([])];
    };
    for (let later = 0; later < winners.length; later++) {
      if (later % KEYS_PER_STEP === 0) yield;
      const first = ~winners[later]!;
      if (first < 0) continue;
      const [key, value] = read(first);
      onRepeat(key, [first, later], [value, read(later)[1]]);
    }
  }

  #removeReplaced(winners: Int32Array<ArrayBuffer>): void {
    const isKept = new Uint8Array(winners.length);
    let count = 0;
    for (let position = 0; position < winners.length; position++) {
      const entry = winners[position]!;
      if (entry < 0) continue;
      isKept[entry] = 1;
      winners[count++] = entry;
    }
    const isErased = (entry: number) => isKept[entry] === 0;
    this.#writer.erase(isErased, this.#buffers);
    this.#entries.erase(isErased);
    this.#entries.select(new Uint32Array(winners.buffer, 0, count));
  }
}

export function keysOf(entries: f.Area): Keys {
  const items = new Items(entries);
  return keysAt(items.count, (cursor, entry) => cursor.open(items, entry));
}

/** Returns the keys of the entries to which `open` moves a cursor. */
export function keysAt(count: number, open: (cursor: Cursor, entry: number) => void): Keys {
  const cursor = new Cursor();
  return {
    count,
    keyAt(entry) {
      open(cursor, entry);
      return cursor.readKey();
    },
    hashAt(entry, seed) {
      open(cursor, entry);
      const tag = cursor.peek();
      // Creating a string would cost more than all the rest of indexing.
      if ((tag & ~f.TAG_PAYLOAD) !== f.SHORT_ASCII) return hashOf(cursor.readKey(), seed);
      return hashOfAscii(cursor.bytes, cursor.pass(tag), cursor.p, seed);
    },
  };
}

/** Whether the entries of `layer` have the same bytes in a table with the shapes of `other`. */
export function fitsShapes({ strings, buffers, refs, shapes }: Shaped, other: Shaped): boolean {
  if (strings || buffers || refs) return false;
  return (
    shapes === undefined || shapes === other.shapes || (other.shapes !== undefined && startsWith(other.shapes, shapes))
  );
}

/** Whether an area begins with the items of `start`, at the same addresses. */
function startsWith([offsets, chunkNumbers, chunks]: f.Area, start: f.Area): boolean {
  const hasPrefix = (list: ArrayLike<number>, prefix: ArrayLike<number>) => {
    for (let i = 0; i < prefix.length; i++) if (list[i] !== prefix[i]) return false;
    return true;
  };
  const isOneChunk = start[2].length === 1;
  return (
    isOneChunk &&
    hasPrefix(offsets, start[0]) &&
    hasPrefix(chunkNumbers, start[1]) &&
    hasPrefix(chunks[0]!, start[2][0]!)
  );
}

function copyOfArea([offsets, chunkNumbers, chunks]: f.Area): f.Area {
  return [offsets.slice(), chunkNumbers.slice(), chunks.map(chunk => chunk.slice())];
}
