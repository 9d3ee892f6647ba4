import { DecodeError } from "../../codec/wire/errors.ts";
import type { Segment } from "../../native/segment.ts";
import { releaseLeases } from "../../object/lease-rows.ts";
import type { ObjectCodec, ValueWithBuffers } from "../../object/object-codec.ts";
import { addLocation, type Unassembled } from "../../object/parts.ts";
import { idText, type ObjectRef, refAt } from "../../object/ref.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import { type Absent, type Found, ReadMode, type Spilled } from "./read-mode.ts";

/** Maximum number of cached parts per store. */
const MAX_CACHED_PARTS = 1024;
/** Smaller parts are copied. They are replaced often, and leases would keep each until a garbage collection. */
const MIN_LEASED_BYTES = 1 << 20;
/** The limit on those copies for one value. If it has many parts, each gets an equal share. */
const MAX_COPIED_BYTES = 8 << 20;

interface CachedPart {
  readonly value: WeakRef<object>;
  /** See `CachedViews.privatized`. */
  readonly privatized: number;
}

type Resolve = (ref: ObjectRef, mode: ReadMode) => Found | Absent | Spilled;

/**
 * Reads all parts of an object before its value is decoded, so that the value never has to wait for one. Successive
 * versions of a value mostly have the same parts, which are decoded and leased only once.
 */
export class PartReader {
  readonly #segment: Segment;
  readonly #codec: ObjectCodec;
  readonly #resolve: Resolve;
  /** By object id, least recently used first. */
  readonly #cache = new Map<string, CachedPart>();

  constructor(segment: Segment, codec: ObjectCodec, resolve: Resolve) {
    this.#segment = segment;
    this.#codec = codec;
    this.#resolve = resolve;
  }

  /** Decodes a leased object whose value is `Unassembled`, or reports the first part that is not in memory. */
  assemble(leased: ValueWithBuffers, mode: ReadMode): ValueWithBuffers | Absent | Spilled {
    const { inband, parts } = leased.value as Unassembled;
    const table: unknown[] = [...leased.references];
    const refs = parts.map(index => leased.references[index] ?? failDamaged(`it has no part ${index}`));
    const held: object[] = [];
    const leases = [leased];
    try {
      for (const [i, ref] of refs.entries()) {
        const found = this.#read(ref, mode, Math.min(MIN_LEASED_BYTES, MAX_COPIED_BYTES / refs.length));
        if ("spilled" in found || "absent" in found) {
          releaseLeases(this.#segment, leased.buffers, []);
          return "spilled" in found ? { ...found, held } : { absent: true, parts: refs.slice(i), held };
        }
        if (mode === ReadMode.LEASE) leases.push(found as ValueWithBuffers);
        held.push(found.value as object);
        table[parts[i]!] = found.value;
      }
    } catch (error) {
      // No application code has seen these buffers.
      if (mode !== ReadMode.COPY) for (const { buffers } of leases) releaseLeases(this.#segment, buffers, []);
      for (const ref of refs) ref[Symbol.dispose]();
      throw error;
    }
    // Leases retain the large parts, and the small ones have been copied.
    for (const ref of refs) ref[Symbol.dispose]();
    return {
      value: this.#codec.decode(inband, leased.buffers, table),
      buffers: leases.flatMap(({ buffers }) => buffers),
      contexts: leases.flatMap(({ contexts }) => contexts),
      references: leases.flatMap(({ references }) => references),
    };
  }

  #read(ref: ObjectRef, mode: ReadMode, copiedBelow: number): Found | Absent | Spilled {
    // A lease detaches its views, and a copy must have none, so neither shares parts with other reads.
    if (mode >= ReadMode.LEASE) return this.#load(ref, mode);
    const id = idText(ref);
    const privatized = this.#segment.privatized[0]!;
    const cached = this.#cache.get(id);
    const value = cached?.privatized === privatized ? cached.value.deref() : undefined;
    const found =
      value === undefined ? this.#load(ref, this.#isBelow(ref, copiedBelow) ? ReadMode.COPY : mode) : { value };
    this.#cache.delete(id);
    if (found.value === undefined) return found;
    if (this.#cache.size >= MAX_CACHED_PARTS) this.#cache.delete(this.#cache.keys().next().value!);
    this.#cache.set(id, value === undefined ? { value: new WeakRef(found.value as object), privatized } : cached!);
    return found;
  }

  #isBelow(ref: ObjectRef, bytes: number): boolean {
    const info = objectInfoOf(this.#segment, ref);
    return info?.state === "sealed" && info.bytes < bytes;
  }

  #load(ref: ObjectRef, mode: ReadMode): Found | Absent | Spilled {
    const found = this.#resolve(ref, mode);
    if ("spilled" in found || "absent" in found) return found;
    if (typeof found.value !== "object" || found.value === null) failDamaged("a part is not an object");
    addLocation(found.value, refAt([ref.slot, ref.a, ref.b, ref.c, ref.d]));
    return found;
  }
}

function failDamaged(what: string): never {
  throw new DecodeError(`the object is damaged: ${what}; put it again`, 0, "$");
}
