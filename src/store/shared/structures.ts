import { startTimeout } from "../../base/clock.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import { Structure } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import type { Refs } from "../refs.ts";
import { bytesOfStructure, kindName, StructureKind } from "../structure-name.ts";
import { STRUCTURE_POLL_MS, STRUCTURE_RESTORE_TIMEOUT_MS } from "../timeouts.ts";
import { SpaceReclaimer } from "../wait/space-reclaimer.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { WaitQueue } from "../wait/wait-queue.ts";
import { laterFormatError, STRUCTURE_VERSION, structureVersion } from "./format-versions.ts";

export { StructureKind };

/** How a structure is made, unless it exists. */
export interface StructureLayout {
  /** Its size; 0: it must exist. */
  bytes: number;
  /** The number of objects that it can contain. Default: 0. */
  references?: number;
  /** Its first bytes. The others are 0. Default: none. */
  first?: Uint8Array;
  /** True: it stays when no process has it open. False: it is cache then. */
  stays: boolean;
  /** Two structures with the same name and other settings are not the same. Default: none. */
  settings?: string;
  /** False if it has no version word, because another structure holds the version of both. Default: true. */
  isVersioned?: boolean;
}

/** An open structure: bytes that all processes change in place. It ends with its buffer. */
export interface SharedStructure {
  readonly token: number;
  /** Its slot, and the four words of its id. */
  readonly ref: Int32Array;
  /** All its bytes. */
  readonly buffer: ArrayBuffer;
  /** This call made it. */
  readonly isNew: boolean;
}

/** The shared structures of one store: see plasmid.h. */
export class SharedStructures {
  readonly segment: Segment;
  readonly codec: ObjectCodec;
  readonly #refs: Refs;
  readonly #waits: WaitQueue;
  readonly #reclaimer: SpaceReclaimer;
  readonly #row = new Uint32Array(Structure.size / 4);
  #looksLater = false;
  #waiting = 0;

  constructor(segment: Segment, codec: ObjectCodec, refs: Refs, waits: WaitQueue, reclaimer: SpaceReclaimer) {
    this.segment = segment;
    this.codec = codec;
    this.#refs = refs;
    this.#waits = waits;
    this.#reclaimer = reclaimer;
  }

  /**
   * Opens a structure, or makes it. Undefined: there is none, and the layout has no size.
   *
   * @throws BadNameError, StoreFullError, TableFullError; VersionError if a later release created it.
   */
  open(kind: StructureKind, name: string, layout: StructureLayout): SharedStructure | undefined {
    const { core, at, data } = this.segment;
    const encoded = bytesOfStructure(kind, name, layout.settings);
    const row = this.#row;
    const attempt = () => {
      const nameBytes = this.#refs.writeBytes(encoded);
      const { bytes, references = 0, first, stays } = layout;
      row.fill(0);
      row[Structure.bytes / 4] = bytes;
      row[Structure.references / 4] = references;
      row[Structure.first / 4] = first?.length ?? 0;
      row[Structure.flags / 4] = stays ? ItemFlag.PIN_NAME : 0;
      if (first !== undefined) data.set(first);
      return core.plasmid_structure_open(at, nameBytes, row);
    };
    let code = attempt();
    while (code === Code.SPILLED) {
      const [slot, a, b, c, d] = new Int32Array(row.buffer, Structure.ref, 5);
      this.segment.check(core.plasmid_restore(at, slot!, a!, b!, c!, d!, STRUCTURE_RESTORE_TIMEOUT_MS), name);
      code = attempt();
    }
    if (code === Code.NOT_FOUND) return undefined;
    if (SpaceReclaimer.isOutOfSpace(code)) code = this.#reclaimer.reclaim(attempt, layout.bytes);
    const token = this.segment.check(code, name);
    const u64 = (field: number) => row[field / 4]! + row[field / 4 + 1]! * 2 ** 32;
    const buffer = this.segment.view(u64(Structure.at), u64(Structure.bytes), u64(Structure.context));
    const version = layout.isVersioned === false ? STRUCTURE_VERSION : structureVersion(kind, buffer);
    if (version !== STRUCTURE_VERSION) {
      this.segment.detachAndRelease(buffer);
      const what = kind === StructureKind.cache ? "the cache" : `the ${kindName(kind)} ${JSON.stringify(name)}`;
      throw laterFormatError(what, version, STRUCTURE_VERSION, this.segment.name);
    }
    return {
      token,
      ref: new Int32Array(row.buffer.slice(Structure.ref, Structure.ref + 20)),
      buffer,
      isNew: row[Structure.made / 4] === 1,
    };
  }

  /** False: somebody has freed the structure, and the next `open` makes another. @throws StoreClosedError, StoreDestroyedError. */
  isThere({ ref }: SharedStructure): boolean {
    const { core, at } = this.segment;
    return this.segment.check(core.plasmid_is_bound(at, ref[0]!, ref[1]!, ref[2]!, ref[3]!, ref[4]!)) === 1;
  }

  /** Puts a text of at most 170 characters into the exchange, as the key of a call. Returns its length in bytes. */
  writeKey(key: string): number {
    return this.#refs.writeKey(key);
  }

  /**
   * Ends a structure for every process. It no longer keeps its objects. Returns false if there is none. `last` is called with it before.
   */
  destroy(kind: StructureKind, name: string, last: (structure: SharedStructure) => void): boolean {
    const structure = this.open(kind, name, { bytes: 0, stays: false });
    if (structure === undefined) return false;
    const { core, at } = this.segment;
    const [slot, a, b, c, d] = structure.ref;
    last(structure);
    const code = core.plasmid_free(at, slot!, a!, b!, c!, d!);
    this.segment.detachAndRelease(structure.buffer);
    core.plasmid_drain(at);
    return code >= 0;
  }

  /** Makes space for an object that did not fit, and blocks this thread for that: see `SpaceReclaimer.reclaim`. */
  reclaim(attempt: () => number, bytes: number): number {
    return this.#reclaimer.reclaim(attempt, bytes);
  }

  /** As `reclaim`, but waits without blocking the thread. */
  reclaimAsync(attempt: () => number, bytes: number, options: WaitOptions): Promise<number> {
    return this.#reclaimer.reclaimAsync(attempt, bytes, options);
  }

  /** Lets all waits look again. */
  look(): void {
    this.#waits.look();
  }

  /**
   * Waits until `look` returns true: see `WaitQueue.until`. It must ask the core for a wake-up before it returns false. It is also called
   * now and then.
   */
  async until(look: () => boolean, options: WaitOptions | undefined, late: () => unknown): Promise<void> {
    this.#waiting++;
    this.#lookLater();
    try {
      await this.#waits.until(look, options, late);
    } finally {
      this.#waiting--;
    }
  }

  // One timer for all waits. It does not keep the process alive, but they do.
  #lookLater(): void {
    if (this.#looksLater) return;
    this.#looksLater = true;
    const look = () => {
      this.#looksLater = false;
      if (this.#waiting === 0) return;
      this.#waits.look();
      this.#lookLater();
    };
    startTimeout(look, STRUCTURE_POLL_MS).unref();
  }
}
