import { type ProcessId, processKey } from "../../base/process-id.ts";
import { ServerChange, Waits } from "../../native/code.ts";
import { Process, processAt, WaitRow } from "../../native/layout.ts";
import { REF_WORDS, type RefId } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import { releaseLeases } from "../../object/lease-rows.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import { ObjectRef, refAt, unpackRefs, weakCopyOf } from "../../object/ref.ts";
import type { Refs } from "../refs.ts";
import type { Target } from "../target.ts";
import { type ObjectInfo, objectInfoOf } from "./object-info.ts";

const CONTAINER_BATCH = 256;
const MAX_CONTAINERS = 1000;
const MAX_WAIT_ROWS = 1024;
/** Reading an object takes a handle for each of its refs. */
const MAX_INSPECTED_REFS = 1024;

/** What a process waits for: an object or a name, space, or events. */
export type Wait = (typeof Waits)[number];

/** Store operations used only by the server. Long scans are generators, so that other work can run between steps. */
export class ServerAccess {
  readonly #segment: Segment;
  readonly #refs: Refs;
  readonly #codec: ObjectCodec;

  constructor(segment: Segment, refs: Refs, codec: ObjectCodec) {
    this.#segment = segment;
    this.#refs = refs;
    this.#codec = codec;
  }

  /** Makes this process the store's server. Returns the current server instead, if there is one. */
  claim(): ProcessId | undefined {
    this.#codec.disallowUserCode();
    const pid = this.#segment.check(this.#segment.core.plasmid_server(this.#segment.at, ServerChange.CLAIM));
    return pid === 0 ? undefined : processAt(this.#segment.counts, 0, Process);
  }

  /** Gives up the server role. */
  resign(): void {
    this.#segment.core.plasmid_server(this.#segment.at, ServerChange.RESIGN);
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

  /** Marks an object as recently used. Returns false if it is not in the store. */
  touch(ref: ObjectRef): boolean {
    return this.#segment.checkLock(this.#segment.byRef.touch(ref)) === 0;
  }

  objectInfo(ref: ObjectRef): ObjectInfo | undefined {
    return objectInfoOf(this.#segment, ref);
  }

  /**
   * Describes the parts of an object, without reading them. Finds none if the object is on disk, or has very many refs.
   * For an object with refs, this counts as a use.
   */
  partsOf(info: ObjectInfo): ObjectInfo[] {
    const { ref, state, references } = info;
    if (state !== "sealed" || references === 0 || references > MAX_INSPECTED_REFS) return [];
    if (this.#codec.busy) return this.#codec.reentrant(() => this.partsOf(info));
    if (this.#segment.checkLock(this.#segment.byRef.leaseNonblocking(ObjectRef.parse(ref))) < 0) return [];
    return this.#codec.leasedParts().flatMap(part => this.objectInfo(part) ?? []);
  }

  /** The refs in an object, without decoding it, or undefined if it is not in memory. They retain nothing. */
  referencesOf(ref: ObjectRef): ObjectRef[] | undefined {
    if (this.#codec.busy) return this.#codec.reentrant(() => this.referencesOf(ref));
    const code = this.#segment.byRef.leaseNonblocking(ref);
    return this.#segment.checkLock(code) < 0 ? undefined : this.#codec.leasedRefs();
  }

  /** The total size of the parts that `partsOf` finds. */
  partBytesOf(info: ObjectInfo): number {
    return this.partsOf(info).reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Looks up an object by id. Returns a ref that doesn't retain it, or undefined if the object isn't in this store. */
  localRef(ref: RefId): ObjectRef | undefined {
    const { core, at, byRef, words } = this.#segment;
    const token = this.#segment.checkLock(byRef.retain(weakCopyOf(ref, null, 0)));
    if (token < 0) return undefined;
    const local = refAt(words);
    core.plasmid_forget(at, token);
    return local;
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

  /** Calls `lease`. During the call, a long string is read as a `LongText` (its UTF-8 bytes) and is not decoded. */
  withLongTexts<R>(lease: () => R): R {
    this.#codec.returnsLongText = true;
    try {
      return lease();
    } finally {
      this.#codec.returnsLongText = false;
    }
  }

  /** Releases the refs' handles now instead of at the next garbage collection. */
  release(refs: readonly ObjectRef[]): void {
    releaseLeases(this.#segment, [], refs);
  }

  /** Releases everything held by dead processes. */
  reap(): void {
    this.#segment.core.plasmid_reap(this.#segment.at);
  }

  /** Spills an object to disk, or evicts it if it is unreferenced. */
  evict(target: Target): void {
    this.#refs.call(target, this.#segment.byRef.evict, false);
  }
}
