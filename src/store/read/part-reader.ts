import { NotSealedError, ObjectLostError, StoreFullError, TimedOutError } from "../../base/errors.ts";
import { RETAIN_REFERENCE } from "../../codec/wire/constants.ts";
import { DecodeError } from "../../codec/wire/errors.ts";
import { MIN_LEASED_PART_BYTES } from "../../codec/wire/parts.ts";
import type { Governor } from "../../gc/governor.ts";
import { Code } from "../../native/code.ts";
import { isGone } from "../../native/failure.ts";
import type { Segment } from "../../native/segment.ts";
import { isLeased } from "../../native/views.ts";
import { releaseLeases } from "../../object/lease-rows.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import type { ValueWithBuffers } from "../../object/object-decoder.ts";
import { addLocation, type Unassembled } from "../../object/parts.ts";
import { idText, isRef, type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { now } from "../../runtime/time/clock.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import { statsOf } from "../admin/stats.ts";
import type { Refs } from "../refs.ts";
import { PART_FETCH_TIMEOUT_MS } from "../timeouts.ts";
import { Readiness } from "../wait/readiness.ts";
import { type Absent, blocks, type Found, ReadMode, type Spilled, sharesParts } from "./read-mode.ts";
import type { SpilledObjects } from "./spilled-objects.ts";

/** Minimum cache size at which garbage-collected parts are swept out. Later sweeps run when the size has doubled. */
const MIN_SWEPT_PARTS = 256;
/** The limit on the copied parts of one value. If it has many parts, each gets an equal share. */
const MAX_COPIED_BYTES = 8 << 20;

/** A value above this fraction of the capacity may never fit, because its own leased parts fragment the heap. */
const MAX_RESTORED_SHARE = 0.5;

export interface Readers {
  readonly segment: Segment;
  readonly codec: ObjectCodec;
  readonly refs: Refs;
  readonly gc: Governor;
  readonly spilled: SpilledObjects;
  /** See `Resolver`. */
  readonly isPrivate: boolean;
  resolve(ref: ObjectRef, mode: ReadMode): Found | Absent | Spilled;
}

/**
 * Reads all parts of an object before its value is decoded, so that the value never has to wait for one. Successive
 * versions of a value mostly have the same parts, which are decoded and leased only once. That is safe because a part
 * never exposes its memory: see `handOut`.
 */
export class PartReader {
  readonly #segment: Segment;
  readonly #codec: ObjectCodec;
  readonly #readiness: Readiness;
  readonly #gc: Governor;
  readonly #spilled: SpilledObjects;
  readonly #resolve: Readers["resolve"];
  /** By object id. */
  readonly #cache = new Map<string, Weak<object>>();
  #sweepAt = MIN_SWEPT_PARTS;
  /** For a private reader, the views of each part that was leased. */
  readonly #buffers: WeakMap<object, readonly ArrayBuffer[]> | undefined;
  #isReading = false;

  constructor({ segment, codec, refs, gc, spilled, isPrivate, resolve }: Readers) {
    this.#buffers = isPrivate ? new WeakMap() : undefined;
    this.#segment = segment;
    this.#codec = codec;
    this.#readiness = new Readiness(segment, refs);
    this.#gc = gc;
    this.#spilled = spilled;
    this.#resolve = resolve;
  }

  /**
   * Decodes a leased object whose value is `Unassembled`, or reports the first part that is not in memory. With
   * `copiesIfFull`, a spilled part that the store has no room for is read into private memory, whatever its size.
   */
  assemble(leased: ValueWithBuffers, mode: ReadMode, copiesIfFull = false): ValueWithBuffers | Absent | Spilled {
    // Parts of parts could make one read visit the same objects any number of times.
    if (this.#isReading) failDamaged("a part has parts");
    const { inband, parts } = leased.value as Unassembled;
    const table: unknown[] = [...leased.references];
    const refs = parts.map(index => leased.references[index] ?? failDamaged(`it has no part ${index}`));
    const held: object[] = [];
    const leases = [leased];
    this.#isReading = true;
    try {
      for (const [i, ref] of refs.entries()) {
        const found = this.#readOrCopy(ref, mode, leased, refs, copiesIfFull);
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
      throw isGone(error) ? this.#lostPart(error) : error;
    } finally {
      this.#isReading = false;
    }
    if (this.#buffers !== undefined) separateRefs(table, refs);
    // Leases retain the large parts, and the small ones have been copied.
    for (const ref of refs) ref[Symbol.dispose]();
    return {
      value: this.#codec.decoder.decode(inband, leased.buffers, table),
      buffers: [...leases.flatMap(({ buffers }) => buffers), ...held.flatMap(part => this.#buffers?.get(part) ?? [])],
      references: leases.flatMap(({ references }) => references),
    };
  }

  // A value can be larger than the store, although each of its parts fits. Like an object of that size, it is then read
  // into private memory.
  #readOrCopy(
    ref: ObjectRef,
    mode: ReadMode,
    { buffers }: ValueWithBuffers,
    parts: readonly ObjectRef[],
    copiesIfFull: boolean,
  ): Found | Absent | Spilled {
    const read = () => this.#read(ref, mode, Math.min(MIN_LEASED_PART_BYTES, MAX_COPIED_BYTES / parts.length));
    try {
      return read();
    } catch (error) {
      if (!(error instanceof StoreFullError)) throw error;
      const sizes = [
        ...buffers.map(({ byteLength }) => byteLength),
        ...parts.map(part => objectInfoOf(this.#segment, part)?.bytes ?? 0),
      ];
      const mayFit = sizes.reduce((sum, size) => sum + size) <= statsOf(this.#segment).capacity * MAX_RESTORED_SHARE;
      if (mayFit && !copiesIfFull) throw error;
      const copy = this.#spilled.restoreOrCopy(Code.NO_VIEW, ref, ref);
      return copy === null ? read() : this.#located(copy, ref, mode);
    }
  }

  #read(ref: ObjectRef, mode: ReadMode, copiedBelow: number): Found | Absent | Spilled {
    if (!sharesParts(mode)) return this.#load(ref, mode);
    const id = idText(ref);
    let value = this.#cache.get(id)?.deref();
    if (value !== undefined && this.#buffers?.get(value)?.some(buffer => buffer.detached)) value = undefined;
    if (value !== undefined) return { value };
    const found = this.#load(ref, this.#isBelow(ref, copiedBelow) ? ReadMode.COPY : mode);
    if (found.value === undefined) return found;
    if (this.#cache.size >= this.#sweepAt) {
      for (const [key, part] of this.#cache) if (part.deref() === undefined) this.#cache.delete(key);
      this.#sweepAt = Math.max(MIN_SWEPT_PARTS, 2 * this.#cache.size);
    }
    this.#cache.set(id, weakRef(found.value as object));
    return found;
  }

  #isBelow(ref: ObjectRef, bytes: number): boolean {
    const info = objectInfoOf(this.#segment, ref);
    return info?.state === "sealed" && info.bytes < bytes;
  }

  #load(ref: ObjectRef, mode: ReadMode): Found | Absent | Spilled {
    // The server can't wait, because it is the one that fetches.
    const waits = blocks(mode) && mode !== ReadMode.LOCAL && !this.#codec.decoder.isServer;
    const found = waits ? this.#fetch(ref, mode) : this.#resolve(ref, mode);
    return "spilled" in found || "absent" in found ? found : this.#located(found, ref, mode);
  }

  #located(found: Found, ref: ObjectRef, mode: ReadMode): Found {
    if (typeof found.value !== "object" || found.value === null) failDamaged("a part is not an object");
    addLocation(found.value, weakCopyOf(ref), mode === ReadMode.LEASE || this.#buffers !== undefined);
    const { buffers } = found as Partial<ValueWithBuffers>;
    if (buffers?.some(isLeased)) this.#buffers?.set(found.value, buffers);
    return found;
  }

  // Blocks until a part can be read. A full store may evict its copy of a remote part but keep the containing object.
  #fetch(ref: ObjectRef, mode: ReadMode): Found | Spilled {
    for (const deadline = now() + PART_FETCH_TIMEOUT_MS; now() < deadline;) {
      try {
        const found = this.#resolve(ref, mode);
        if (!("absent" in found)) return found;
      } catch (error) {
        if (!(error instanceof NotSealedError)) throw error;
      }
      this.#gc.serveRequest();
      this.#readiness.block(ref, Math.max(0, deadline - now()));
    }
    throw new TimedOutError("timed out waiting for a part of the object from another node", {
      store: this.#segment.name,
    });
  }

  #lostPart(cause: Error): ObjectLostError {
    const what = "a part that this version of a collection shares with others was freed or lost";
    const error = new ObjectLostError(what, { store: this.#segment.name }, "Build the collection and put it again.");
    return Object.assign(error, { cause });
  }
}

/** Gives a ref its own handle if it shares one with a part. It would otherwise retain the part until collected. */
function separateRefs(table: unknown[], parts: readonly ObjectRef[]): void {
  const handles = new Set(parts.map(({ handle }) => handle));
  for (const [i, ref] of table.entries()) {
    if (!isRef(ref) || ref.handle === null || !handles.has(ref.handle)) continue;
    table[i] = ref[RETAIN_REFERENCE]();
    ref[Symbol.dispose]();
  }
}

function failDamaged(what: string): never {
  throw new DecodeError(`the object is damaged: ${what}; put it again`, 0, "$");
}
