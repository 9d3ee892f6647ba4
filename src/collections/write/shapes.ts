import { areSameKeys } from "../../codec/shapes/keys.ts";
import { xxHash32 } from "../../runtime/values/hash.ts";
import * as f from "../format.ts";
import { isSameKind, type Kind } from "../kind.ts";
import { AreaBuilder } from "./area-builder.ts";
import { ByteWriter } from "./byte-writer.ts";

const RECENT_SLOTS = 64;
const MAX_NAMES = 1024;
const MAX_CANDIDATES = 1 << 14;
const MAX_TOTAL_BYTES = 1 << 20;
/** A shape has at least one name. */
const PLACEHOLDER = { names: [""], kind: null };

interface Shape {
  readonly names: readonly string[];
  readonly kind: Kind | null;
  readonly number: number;
}

/**
 * Numbers the lists of property names that occur repeatedly in objects of one kind. A list gets a number when it is seen
 * for the second time, so that objects used as dictionaries don't fill the table.
 */
export class Shapes {
  readonly items: AreaBuilder = new AreaBuilder();
  readonly #writer = new ByteWriter();
  /** A direct-mapped cache in front of `#known`. */
  readonly #recent = new Array<Shape | undefined>(RECENT_SLOTS);
  readonly #known = new Map<string, Shape>();
  /** Hashes of the lists that were seen once. */
  readonly #candidates = new Set<number>();
  readonly #isEager: boolean;
  #totalBytes = 0;

  /** With `isEager`, a list gets a number when it is first seen. */
  constructor(isEager: boolean) {
    this.#isEager = isEager;
  }

  /** Returns the shape number for these property names, or -1. A new shape can be created only if `counts` is true. */
  numberOf(names: readonly string[], kind: Kind | null, counts: boolean): number {
    const count = names.length;
    if (count === 0 || count > MAX_NAMES) return -1;
    let slot = count + (kind?.traits ?? 0);
    for (let i = 0; i < count; i++) slot = (slot * 31 + names[i]!.length) & 0xffffff;
    slot = (slot + (names[0]!.charCodeAt(0) | 0)) % RECENT_SLOTS;
    const recent = this.#recent[slot];
    if (recent !== undefined && areSameKeys(recent.names, names) && isSameKind(recent.kind, kind)) return recent.number;
    const id = idOf(names, kind);
    const shape = this.#known.get(id) ?? (counts ? this.#consider(id, names, kind) : undefined);
    if (shape === undefined) return -1;
    this.#recent[slot] = shape;
    return shape.number;
  }

  #consider(id: string, names: readonly string[], kind: Kind | null): Shape | undefined {
    if (this.items.count === f.MAX_SHAPES || this.#totalBytes > MAX_TOTAL_BYTES) return undefined;
    const hash = xxHash32(id);
    if (!this.#isEager && !this.#candidates.has(hash)) {
      if (this.#candidates.size === MAX_CANDIDATES) this.#candidates.clear();
      this.#candidates.add(hash);
      return undefined;
    }
    const end = this.#write(names, kind);
    return end - 1 > f.MAX_SHAPE_BYTES ? undefined : this.#add(id, names, kind, end);
  }

  /** Gives the next number to a shape of another table, or to a placeholder. */
  adopt({ names, kind }: Omit<Shape, "number"> = PLACEHOLDER): void {
    this.#add(idOf(names, kind), names, kind, this.#write(names, kind));
  }

  #write(names: readonly string[], kind: Kind | null): number {
    let end = writeKind(this.#writer, kind, 1);
    for (const name of names) end = this.#writer.writeString(name, end);
    return end;
  }

  #add(id: string, names: readonly string[], kind: Kind | null, payloadEnd: number): Shape {
    const writer = this.#writer;
    const end = writer.close(1, payloadEnd);
    this.#totalBytes += end;
    const shape = { names, kind, number: this.items.add(writer.bytes.subarray(0, end)) };
    this.#known.set(id, shape);
    return shape;
  }
}

function idOf(names: readonly string[], kind: Kind | null): string {
  return JSON.stringify(kind === null ? names : [kind.traits, kind.className?.name, kind.className?.module, names]);
}

/** Writes what precedes the names of an object that is not plain. */
export function writeKind(writer: ByteWriter, kind: Kind | null, p: number): number {
  if (kind === null) return p;
  p = writer.writeByte(f.SMALL_INT | kind.traits, p);
  if (kind.className === null) return p;
  const { name, module } = kind.className;
  p = writer.writeString(name, p);
  return module === null ? writer.writeByte(f.NULL, p) : writer.writeString(module, p);
}
