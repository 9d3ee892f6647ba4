import * as f from "../format.ts";
import { AreaBuilder } from "./area-builder.ts";
import { ByteWriter } from "./byte-writer.ts";

const RECENT_SLOTS = 64;
const MAX_NAMES = 1024;
const MAX_CANDIDATES = 1 << 14;
const MAX_TOTAL_BYTES = 1 << 20;

interface Shape {
  readonly names: readonly string[];
  readonly number: number;
}

/**
 * Numbers the lists of property names that occur repeatedly. A list gets a number when it is seen for the second time,
 * so that objects used as dictionaries don't fill the table.
 */
export class Shapes {
  readonly items: AreaBuilder = new AreaBuilder();
  readonly #writer = new ByteWriter();
  /** A direct-mapped cache in front of `#known`. */
  readonly #recent = new Array<Shape | undefined>(RECENT_SLOTS);
  readonly #known = new Map<string, Shape>();
  /** Hashes of the lists that were seen once. */
  readonly #candidates = new Set<number>();
  #totalBytes = 0;

  /** Returns the number of a list of names, or -1 if it has none. */
  numberOf(names: readonly string[]): number {
    const count = names.length;
    if (count === 0 || count > MAX_NAMES) return -1;
    let slot = count;
    for (let i = 0; i < count; i++) slot = (slot * 31 + names[i]!.length) & 0xffffff;
    slot = (slot + (names[0]!.charCodeAt(0) | 0)) % RECENT_SLOTS;
    const recent = this.#recent[slot];
    if (recent !== undefined && areEqual(recent.names, names)) return recent.number;
    const id = JSON.stringify(names);
    const shape = this.#known.get(id) ?? this.#consider(id, names);
    if (shape === undefined) return -1;
    this.#recent[slot] = shape;
    return shape.number;
  }

  #consider(id: string, names: readonly string[]): Shape | undefined {
    if (this.items.count === f.MAX_SHAPES || this.#totalBytes > MAX_TOTAL_BYTES) return undefined;
    const hash = Bun.hash.xxHash32(id);
    if (!this.#candidates.has(hash)) {
      if (this.#candidates.size === MAX_CANDIDATES) this.#candidates.clear();
      this.#candidates.add(hash);
      return undefined;
    }
    const writer = this.#writer;
    let end = 1;
    for (const name of names) end = writer.writeString(name, end);
    if (end - 1 > f.MAX_SHAPE_BYTES) return undefined;
    end = writer.close(1, end);
    this.#totalBytes += end;
    const shape = { names, number: this.items.add(writer.bytes.subarray(0, end)) };
    this.#known.set(id, shape);
    return shape;
  }
}

function areEqual(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false;
  return true;
}
