import type { ProcessId } from "../../base/system/process-id.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import { isOutOfSpace } from "../../native/failure.ts";
import { Process, processAt, Structure, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { LiveBytes } from "../../native/views.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import { type ObjectRef, refAt } from "../../object/ref.ts";
import { type Weak, weakRef } from "../../runtime/collector/collector.ts";
import { coalesced } from "../../runtime/time/clock.ts";
import type { Refs } from "../refs.ts";
import type { SpaceReclaimer } from "../space/space-reclaimer.ts";
import { bytesOfStructure, kindName, StructureKind } from "../structure-name.ts";
import { STRUCTURE_POLL_MS, STRUCTURE_RESTORE_TIMEOUT_MS } from "../timeouts.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { WaitQueue, Waker } from "../wait/wait-queue.ts";
import { laterFormatError, STRUCTURE_VERSION, structureVersion } from "./format-versions.ts";

export { StructureKind };

/** `PLASMID_STRUCTURE_PASSIVE`. */
const PASSIVE = 2 ** 30;

/** Closed and collected structures are forgotten whenever their list has doubled, from this length on. */
const MIN_SWEPT = 256;

/** How to create a structure if it does not exist. */
export interface StructureLayout {
  /** Size in bytes. With 0, an existing structure is opened but none is created. */
  bytes: number;
  /** The number of objects that it can contain. Default: 0. */
  references?: number;
  /** Initial contents; the remaining bytes are 0. Default: none. */
  initial?: Uint8Array;
  /** If false, the structure is evictable while no process has it open. */
  isPersistent: boolean;
  /** True if the caller claims nothing and joins no channel, so that a full store can open it. Default: false. */
  isPassive?: boolean;
  /** Appended to the name, so that different settings select different structures. Default: none. */
  settings?: string;
  /** False if the structure has no format version word, because a related structure holds it. Default: true. */
  isVersioned?: boolean;
  /** If true, `open` returns undefined instead of waiting for space. Default: false. */
  isOptional?: boolean;
  /** True if the caller always closes it, and may use its bytes after the store has closed. Default: false. */
  outlivesStore?: boolean;
}

/** An open structure: bytes that all processes modify in place. It is closed with its store, or when it is collected. */
export interface SharedStructure {
  readonly token: number;
  /** Retains nothing. */
  readonly ref: ObjectRef;
  readonly buffer: LiveBytes;
}

/** Opens and manages a store's structures: the mutable shared memory behind locks, channels and caches. */
export class SharedStructures {
  readonly segment: Segment;
  readonly codec: ObjectCodec;
  readonly waits: WaitQueue;
  readonly #refs: Refs;
  readonly #reclaimer: SpaceReclaimer;
  readonly #row = new Uint32Array(Structure.size / 4);
  #waiting = 0;
  /** The buffers that `closeAll` releases. */
  #opened: Weak<ArrayBuffer>[] = [];
  #sweepAt = MIN_SWEPT;

  constructor(segment: Segment, codec: ObjectCodec, refs: Refs, waits: WaitQueue, reclaimer: SpaceReclaimer) {
    this.segment = segment;
    this.codec = codec;
    this.#refs = refs;
    this.waits = waits;
    this.#reclaimer = reclaimer;
  }

  /**
   * Opens or creates a structure. Returns undefined if it does not exist and `layout.bytes` is 0.
   *
   * @throws BadNameError, StoreFullError, TableFullError; VersionError if a later release created it.
   */
  open(kind: StructureKind, name: string, layout: StructureLayout): SharedStructure | undefined {
    const { core, at, byRef, data } = this.segment;
    const encoded = bytesOfStructure(kind, name, layout.settings);
    const row = this.#row;
    const attempt = () => {
      const nameBytes = this.#refs.writeBytes(encoded);
      const { bytes, references = 0, initial, isPersistent, isPassive } = layout;
      row.fill(0);
      row[Structure.bytes / 4] = bytes;
      row[Structure.references / 4] = references;
      row[Structure.first / 4] = initial?.length ?? 0;
      row[Structure.flags / 4] = (isPersistent ? ItemFlag.PIN_NAME : 0) | (isPassive ? PASSIVE : 0);
      if (initial !== undefined) data.set(initial);
      return core.plasmid_structure_open(at, nameBytes, row);
    };
    let code = attempt();
    while (code === Code.SPILLED) {
      const spilled = refAt(row, Structure.ref / 4);
      const restore = () => byRef.restore(spilled, STRUCTURE_RESTORE_TIMEOUT_MS);
      code = restore();
      this.segment.check(code === Code.STORE_FULL ? this.#reclaimer.reclaim(restore, 0) : code, name);
      code = attempt();
    }
    if (code === Code.NOT_FOUND || (layout.isOptional && isOutOfSpace(code))) return undefined;
    if (isOutOfSpace(code)) code = this.#reclaimer.reclaim(attempt, layout.bytes);
    const token = this.segment.check(code, name);
    const buffer = this.segment.view(u64(row, Structure.at), u64(row, Structure.bytes), u64(row, Structure.context));
    const version = layout.isVersioned === false ? STRUCTURE_VERSION : structureVersion(kind, buffer);
    if (version !== STRUCTURE_VERSION) {
      this.segment.detachAndRelease(buffer);
      const what = kind === StructureKind.cache ? "the cache" : `the ${kindName(kind)} ${JSON.stringify(name)}`;
      throw laterFormatError(what, version, STRUCTURE_VERSION, this.segment.name);
    }
    // An in-process store has no descriptors, and arrays over its memory cannot be detached.
    if (!layout.outlivesStore && core.host === undefined) this.#track(buffer);
    return { token, ref: refAt(row, Structure.ref / 4), buffer };
  }

  #track(buffer: ArrayBuffer): void {
    if (this.#opened.push(weakRef(buffer)) < this.#sweepAt) return;
    this.#opened = this.#opened.filter(each => each.deref()?.detached === false);
    this.#sweepAt = Math.max(MIN_SWEPT, 2 * this.#opened.length);
  }

  /** Closes the structures of a closed store, whose leases would keep its files open. Their arrays become empty. */
  closeAll(): void {
    for (const each of this.#opened.splice(0)) this.#release(each.deref());
  }

  #release(buffer: ArrayBuffer | undefined): void {
    if (buffer?.detached === false) this.segment.detachAndRelease(buffer);
  }

  /** Whether a structure of this kind and name exists. @throws as `open` */
  has(kind: StructureKind, name: string, settings?: string): boolean {
    const structure = this.open(kind, name, { bytes: 0, isPersistent: false, settings });
    this.close(structure);
    return structure !== undefined;
  }

  /** Calls `read` with a structure's bytes, even in a full store. Returns undefined if missing. @throws as `open` */
  peek<T>(kind: StructureKind, name: string, read: (buffer: LiveBytes) => T): T | undefined {
    const structure = this.open(kind, name, { bytes: 0, isPersistent: false, isPassive: true });
    const result = structure && read(structure.buffer);
    this.close(structure);
    return result;
  }

  /** Releases a structure without waiting for a garbage collection. Drop its arrays first: see `arrayOver`. */
  close(structure: SharedStructure | undefined): void {
    this.#release(structure?.buffer as ArrayBuffer | undefined);
  }

  /** Whether the structure still exists, that is, has not been freed. @throws if the store is unusable. */
  exists({ ref }: SharedStructure): boolean {
    return this.segment.check(this.segment.byRef.isBound(ref)) === 1;
  }

  /** Returns a number by which a structure can refer to this process. Unlike a pid, it is valid in every container. */
  clientId(): number {
    return this.segment.check(this.segment.core.plasmid_client_id(this.segment.at));
  }

  /** Returns the process with this `clientId`, or undefined if it has closed the store or died. */
  processOf(clientId: number): ProcessId | undefined {
    const words = new Uint32Array(Process.size / 4);
    this.segment.check(this.segment.core.plasmid_client_process(this.segment.at, clientId, words));
    const found = processAt(words, 0, Process);
    return found.pid === 0 ? undefined : found;
  }

  /** Writes a key of at most 170 characters to the exchange buffer. Returns its length in bytes. */
  writeKey(key: string): number {
    return this.#refs.writeKey(key);
  }

  /** Calls `last` with the structure, then frees it and releases its objects. Returns false if it does not exist. */
  destroy(kind: StructureKind, name: string, last: (structure: SharedStructure) => void): boolean {
    const structure = this.open(kind, name, { bytes: 0, isPersistent: false });
    if (structure === undefined) return false;
    last(structure);
    return this.free(structure);
  }

  /** Frees and closes a structure. Returns false if it was already freed. */
  free(structure: SharedStructure): boolean {
    const { core, at, byRef } = this.segment;
    const code = byRef.free(structure.ref);
    this.close(structure);
    core.plasmid_finish_releases(at);
    return this.segment.checkLock(code) >= 0;
  }

  /** Reclaims space and retries `attempt` until it succeeds; see `SpaceReclaimer.reclaimAsync`. */
  reclaimAsync(attempt: () => number, bytes: number, options: WaitOptions): Promise<number> {
    return this.#reclaimer.reclaimAsync(attempt, bytes, options);
  }

  /** Like `WaitQueue.until`, with a periodic check in case the process that should wake the wait is stopped. */
  async until(
    poll: () => boolean,
    options: WaitOptions | undefined,
    onTimeout?: () => unknown,
    waker?: Waker,
  ): Promise<void> {
    this.#waiting++;
    this.#schedulePoll();
    try {
      await this.waits.until(poll, options, onTimeout, waker);
    } finally {
      this.#waiting--;
    }
  }

  // All waits share one timer. It is unref'd, because the waits themselves keep the process alive.
  readonly #schedulePoll = coalesced(() => {
    if (this.#waiting === 0) return;
    this.waits.poll(true);
    this.#schedulePoll();
  }, STRUCTURE_POLL_MS);
}
