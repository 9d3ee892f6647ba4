import { processKey } from "../../base/system/process-id.ts";
import { envelopeOf } from "../../codec/wire/envelope.ts";
import { Code, Waits } from "../../native/code.ts";
import { processAt, u64, WaitRow } from "../../native/layout.ts";
import { REF_WORDS } from "../../native/ref-id.ts";
import type { Segment, SpillSettings } from "../../native/segment.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import type { LeasedMessage } from "../../object/object-decoder.ts";
import { ObjectRef, unpackRefs } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import { prefixOfKind, StructureKind } from "../structure-name.ts";
import { type ForcedCollections, forcedCollectionsOf } from "./forced-collections.ts";
import { type HeapMap, heapMapOf } from "./heap-map.ts";
import { type HeldBytes, type HolderRowSummary, heldBytesOf, holderSteps } from "./holders.ts";
import { type ObjectInfo, type ObjectRows, objectInfoOf, objectsOf, pagesOf, type Scan } from "./object-info.ts";
import { type StoreStats, statsOf } from "./stats.ts";

const CONTAINER_BATCH = 256;
const MAX_CONTAINERS = 1000;
const MAX_WAIT_ROWS = 1024;
/** Bounds the cost of `partsOf`, because reading an object takes a handle for each of its refs. */
const MAX_INSPECTED_REFS = 1024;
const MAX_MEASURED_OBJECTS = 256;

/** What a process waits for: an object or a name, space, or events. */
export type Wait = (typeof Waits)[number];

/** Describes a store and its objects, read-only. Long scans are generators, so other work can run between steps. */
export class Inspector {
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #codec: ObjectCodec;

  constructor(segment: Segment, refs: Refs, codec: ObjectCodec) {
    this.#segment = segment;
    this.#refs = refs;
    this.#codec = codec;
  }

  get id(): string {
    return this.#refs.origins.id;
  }

  /** Finds the objects that contain the given one. Scans all objects, yielding after each small batch. */
  *containerSteps(ref: ObjectRef): Generator<void, ObjectRef[]> {
    const cursor = new Uint32Array(2);
    const words = new Int32Array(CONTAINER_BATCH * REF_WORDS);
    const containers: ObjectRef[] = [];
    do {
      const count = this.#segment.check(
        this.#segment.byRef.containersOf(ref, cursor, words, CONTAINER_BATCH),
        "the containers",
      );
      containers.push(...unpackRefs(words.subarray(0, count * REF_WORDS)));
      yield;
    } while (cursor[0] !== 0 && containers.length < MAX_CONTAINERS);
    return containers.slice(0, MAX_CONTAINERS);
  }

  objectInfo(ref: ObjectRef): ObjectInfo | undefined {
    return objectInfoOf(this.#segment, ref);
  }

  /**
   * Describes the parts of an object, without reading them. Finds none if the object is on disk, or has over `maxRefs` refs.
   * For an object with refs, this counts as a use.
   */
  partsOf(info: ObjectInfo, maxRefs = MAX_INSPECTED_REFS): ObjectInfo[] {
    const { ref, state, references } = info;
    if (state !== "sealed" || references === 0 || references > maxRefs) return [];
    if (this.#codec.busy) return this.#codec.reentrant(() => this.partsOf(info, maxRefs));
    const parts = this.#withMessage(ObjectRef.parse(ref), message =>
      envelopeOf(message.inband)?.parts.flatMap(index => message.references[index] ?? []),
    );
    return parts?.flatMap(part => this.objectInfo(part) ?? []) ?? [];
  }

  /** The refs in an object, without decoding it, or undefined if it is not in memory. They retain nothing. */
  referencesOf(ref: ObjectRef): ObjectRef[] | undefined {
    if (this.#codec.busy) return this.#codec.reentrant(() => this.referencesOf(ref));
    return this.#withMessage(ref, ({ references }) => [...references]);
  }

  /** Estimates the size of an object and of its share of what it contains, from at most `budget` objects. */
  sizeWithContents(ref: ObjectRef, budget = MAX_MEASURED_OBJECTS, isContent = false): number {
    const info = this.objectInfo(ref);
    if (info?.state !== "sealed" && info?.state !== "spilled") return 0;
    const contents = info.references > 0 && budget > 1 ? (this.referencesOf(ref) ?? []) : [];
    const samples = Math.min(contents.length, Math.ceil((budget - 1) / 2));
    let { bytes } = info;
    for (let i = 0; i < samples; i++) {
      const sample = contents[Math.floor((i * contents.length) / samples)]!;
      bytes += (this.sizeWithContents(sample, Math.floor((budget - 1) / samples), true) * contents.length) / samples;
    }
    return isContent ? bytes / Math.max(1, info.contained) : bytes;
  }

  /** The first `bytes` of an object's encoded value, as Latin-1. Empty if it is shorter, or not in memory. */
  headOf(ref: ObjectRef, bytes: number): string {
    if (this.#codec.busy) return this.#codec.reentrant(() => this.headOf(ref, bytes));
    const { byRef, data } = this.#segment;
    const textOf = (from: Uint8Array, length: number) =>
      length < bytes ? "" : Buffer.from(from.buffer, from.byteOffset, bytes).toString("latin1");
    const code = byRef.peek(ref);
    if (code >= 0) return textOf(data, code);
    if (code !== Code.LARGE) return "";
    return this.#withMessage(ref, ({ inband }) => textOf(inband, inband.length)) ?? "";
  }

  // Leases an object for the duration of `read`. Returns undefined if it is not in memory.
  #withMessage<T>(ref: ObjectRef, read: (message: LeasedMessage) => T): T | undefined {
    if (this.#segment.checkLock(this.#segment.byRef.leaseNonblocking(ref)) < 0) return undefined;
    const message = this.#codec.decoder.leasedMessage();
    try {
      return read(message);
    } finally {
      this.#codec.decoder.release(message);
    }
  }

  /** The total size of the parts that `partsOf` finds. */
  partBytesOf(info: ObjectInfo): number {
    return this.partsOf(info).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Returns what each process is currently waiting for, by `processKey`. Omits processes that are not waiting. */
  waits(): Map<number, Wait[]> {
    const words = new Uint32Array((MAX_WAIT_ROWS * WaitRow.size) / 4);
    const count = this.#segment.check(this.#segment.core.plasmid_waits(this.#segment.at, words, MAX_WAIT_ROWS));
    const waits = new Map<number, Wait[]>();
    for (let at = 0; at < count * WaitRow.size; at += WaitRow.size) {
      const bits = words[(at + WaitRow.waits) >> 2]!;
      waits.set(
        processKey(processAt(words, at, WaitRow)),
        Waits.filter((_, bit) => (bits & (1 << bit)) !== 0),
      );
    }
    return waits;
  }

  /** Like `Store.objects`, for the objects of a scan. */
  objects(scan: Scan): Generator<ObjectInfo, void> {
    this.#segment.core.plasmid_reap(this.#segment.at);
    return objectsOf(this.#segment, undefined, scan);
  }

  pages(scan?: Scan): Generator<ObjectRows, void> {
    return pagesOf(this.#segment, scan);
  }

  /** Yields the names of the structures of one kind, and undefined after each short step of the scan. */
  *structureNames(kind: keyof typeof StructureKind): Generator<string | undefined, void> {
    for (const rows of this.pages({ patterns: [prefixOfKind(StructureKind[kind])] })) {
      for (let row = 0; row < rows.count; row++) {
        const { structure } = rows.names(row);
        if (structure?.kind === kind) yield structure.name;
      }
      yield;
    }
  }

  holderSteps(): Generator<void, HolderRowSummary[]> {
    return holderSteps(this.#segment);
  }

  heldBytesSteps(): Generator<void, HeldBytes> {
    return heldBytesOf(this.#segment);
  }

  /** Like `Store.stats`, but does not reap dead processes first. */
  stats(): StoreStats {
    return statsOf(this.#segment);
  }

  /** Returns undefined if the store does not spill, even if calls have overflowed to disk. */
  spillSettings(): SpillSettings | undefined {
    const { core, at, data } = this.#segment;
    const sizes = new Uint32Array(4);
    const length = this.#segment.check(core.plasmid_spill_options(at, sizes));
    if (length === 0) return undefined;
    const directories = new TextDecoder().decode(data.slice(0, length - 1)).split("\0");
    return { directories, limit: u64(sizes, 0), fileBytes: u64(sizes, 8) };
  }

  heapMapSteps(cells: number): Generator<void, HeapMap> {
    return heapMapOf(this.#segment, cells);
  }

  forcedCollections(): ForcedCollections[] {
    return forcedCollectionsOf(this.#segment);
  }
}
