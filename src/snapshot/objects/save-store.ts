import { crc32 } from "node:zlib";
import { SpillError } from "../../base/errors.ts";
import { StandardWriter } from "../../codec/standard.ts";
import { FORMAT_VERSION } from "../../codec/wire/constants.ts";
import { formatOf } from "../../codec/wire/header.ts";
import { type Containers, type CopiedObject, isUnreadable, ObjectCopier } from "../../copy/copy-objects.ts";
import { ItemFlag, Mine, ObjectState, ScanFlag } from "../../native/code.ts";
import { DATA_BYTES, Exchange, ObjectRow } from "../../native/layout.ts";
import type { EncodedValue } from "../../object/item.ts";
import { idText, type ObjectRef } from "../../object/ref.ts";
import { inspectorOf, maintenanceOf, refsOf, structuresOf } from "../../store/access.ts";
import type { ObjectInfo, ObjectRows } from "../../store/admin/object-info.ts";
import type { Store } from "../../store/store.ts";
import { STRUCTURE_MARK } from "../../store/structure-name.ts";
import type { ByteWriter } from "../format/bytes.ts";
import { Pace, PIECE_BYTES } from "../format/pace.ts";
import {
  deadMessageOf,
  encodeHeader,
  type Header,
  hashOfLosses,
  type ObjectHeader,
  START,
  type StoreHeader,
  type StructureCounts,
  type StructureRecord,
  wordOf,
} from "../format/save-format.ts";
import { writeSmallRecord } from "../format/small-record.ts";
import { countRecord } from "../records.ts";
import { HandleError, holdsHandle, mayHoldHandle } from "./handles.ts";

/** Named objects that don't fit a small record are saved in batches of this size, each sorted by slot. */
const BATCH = 1024;

/** A step of a merge is long enough to check the time after each. */
const STEPS_PER_MERGE_STEP = 64;

export const MAX_REPORTED_NAMES = 1000;

/** What `save` has written. */
export interface SaveResult extends StructureCounts {
  /** The number of objects. */
  objects: number;
  /** The size of the file. */
  bytes: number;
  /** The number of objects left out: those that only a process holds, which is normal, and those in `missing`. */
  skipped: number;
  /**
   * What was left out because its data is lost, such as a collection without one of its parts, or because it holds a
   * handle such as a Counter: up to 1,000 names, ref strings of unnamed objects, and `channel NAME` for messages. Absent
   * if there are none.
   */
  missing?: string[];
  /** Likewise, what was saved with a dead ref in place of a pending result, another node's object, or one that was left out. */
  incomplete?: string[];
}

export interface SaveSettings {
  header?: Partial<StoreHeader>;
  structures?: (store: Store) => Record<"before" | "after", Iterable<StructureRecord | undefined>>;
  /** Selects the named objects to leave out. */
  skips?: (rows: ObjectRows, row: number) => boolean;
  /** Receives the part of `missing` that is lost data, which an earlier file may still have. */
  lost?: Set<string>;
  /** Called after the last object. Returns `EndHeader.cache`. */
  cacheState?: () => unknown;
  /** Called between slices. It may throw to stop the save. */
  onPause?: (objects: number) => void;
}

type Binding = Pick<ObjectHeader, "name" | "pins" | "pinnedByName">;
type Pinned = Pick<ObjectInfo["pinned"], "permanent" | "byName">;

/** An object that is saved because it is named or pinned, not only contained. `ref` does not retain it. */
interface Root {
  ref: ObjectRef;
  binding: Binding;
}

/** Writes a store's objects with their names, pins and refs. `store` must have been opened with `openMessages`. */
export async function saveStore(store: Store, to: ByteWriter, settings: SaveSettings = {}): Promise<SaveResult> {
  const saver = new Saver(store, to, settings);
  await to.write(START);
  await saver.record({ ...headerOf(store), ...settings.header });
  const { left, hasUnnamedRoots } = await saver.survey();
  const { before = [], after = [] } = settings.structures?.(store) ?? {};
  await saver.saveStructures(before);
  await saver.saveNamed(settings.skips);
  if (hasUnnamedRoots) await saver.saveUnnamed();
  await saver.saveStructures(after);
  const cache = settings.cacheState?.();
  const { incomplete } = saver;
  const missing = [...saver.lost.union(saver.withHandles)].slice(0, MAX_REPORTED_NAMES);
  const lost = store.stats().quarantinedTotal;
  await saver.record({
    objects: saver.count,
    ...(cache !== undefined && { cache }),
    ...(lost + saver.lost.size > 0 && { losses: hashOfLosses(lost, saver.lost) }),
  });
  await to.flush();
  return {
    objects: saver.count - saver.deadRefs,
    bytes: to.position,
    skipped: left + missing.length,
    ...saver.structureCounts,
    ...(missing.length > 0 && { missing }),
    ...(incomplete.size > 0 && { incomplete: [...incomplete] }),
  };
}

function headerOf(store: Store): StoreHeader {
  const inspector = inspectorOf(store);
  const { capacity, maxObjects, used, spilled, spilledBytes, quarantinedTotal: lost } = store.stats();
  const header: StoreHeader = {
    store: store.name,
    capacity,
    maxObjects,
    origin: inspector.id,
    ...(lost > 0 && { lost }),
  };
  const first = maintenanceOf(store).firstCapacity();
  if (first < capacity) header.resizedFrom = first;
  const spill = spilled > 0 && inspector.spillSettings();
  return spill ? { ...header, spill: { ...spill, bytes: used + spilledBytes } } : header;
}

class Saver {
  /** The number of object records, and of those among them that stand for dead refs. */
  count = 0;
  deadRefs = 0;
  readonly structureCounts: StructureCounts = {};
  readonly lost: Set<string>;
  readonly withHandles = new Set<string>();
  readonly incomplete = new Set<string>();
  readonly #store: Store;
  readonly #to: ByteWriter;
  readonly #encoder = new StandardWriter();
  readonly #data: Buffer;
  readonly #pace: Pace;
  readonly #copier: ObjectCopier<number>;
  /** The store's count of damaged objects, when it was last read. */
  #quarantined: number;
  /** Names and pins of the roots that other objects contain, by id. These may be written early, with a container. */
  readonly #bindings = new Map<string, Binding>();
  /** The named ones among the contained roots. A name must not be written twice, even if it is rebound meanwhile. */
  readonly #containedByName = new Map<string, { id: string; isWritten: boolean }>();

  constructor(store: Store, to: ByteWriter, { onPause, lost = new Set() }: SaveSettings) {
    this.lost = lost;
    this.#store = store;
    this.#to = to;
    this.#quarantined = store.stats().quarantinedTotal;
    const { data } = structuresOf(store).segment;
    this.#data = Buffer.from(data.buffer, data.byteOffset, data.length);
    this.#pace = new Pace(() => onPause?.(this.count - this.deadRefs));
    this.#copier = new ObjectCopier(
      store,
      { sharesParts: true, pause: () => (this.#pace.isDue(STEPS_PER_MERGE_STEP) ? this.#pace.pause() : undefined) },
      {
        check(message) {
          if (holdsHandle(message)) throw new HandleError("the value holds a handle");
        },
        copy: object => this.#write(object),
        dead: (ref, containers, cause) => {
          this.deadRefs++;
          // Unlike a pending or remote object, the previous file may have this one, and must then be kept.
          if (cause instanceof SpillError && this.lost.size < MAX_REPORTED_NAMES) this.lost.add(String(ref));
          return this.#writeObject(sharingOf(containers), { inband: deadMessageOf(ref), buffers: [], references: [] });
        },
        isShared: ref => this.#bindings.has(idText(ref)) || (inspectorOf(store).objectInfo(ref)?.contained ?? 0) > 1,
      },
    );
  }

  /** Counts the objects that won't be saved, and collects the names and pins of roots that other objects contain. */
  async survey(): Promise<{ left: number; hasUnnamedRoots: boolean }> {
    let left = 0;
    let hasUnnamedRoots = false;
    for (const rows of inspectorOf(this.#store).pages()) {
      for (let row = 0; row < rows.count; row++) {
        if (isLeftOut(rows, row)) left++;
        hasUnnamedRoots ||= isUnnamedRoot(rows, row);
        const root = rows.word(row, ObjectRow.contained) > 0 ? this.#rootAt(rows, row) : undefined;
        if (root === undefined) continue;
        const { name } = root.binding;
        if (name !== undefined && this.#containedByName.has(name)) continue;
        const id = idText(root.ref);
        this.#bindings.set(id, root.binding);
        if (name !== undefined) this.#containedByName.set(name, { id, isWritten: false });
      }
      if (this.#pace.isDue()) await this.#pace.pause();
    }
    return { left, hasUnnamedRoots };
  }

  /** Scans by name, because a scan by slot would miss a name that moves to a slot which it has passed. */
  async saveNamed(skips: SaveSettings["skips"]): Promise<void> {
    const batch: Root[] = [];
    for (const rows of inspectorOf(this.#store).pages({ flags: ScanFlag.BY_NAME })) {
      for (let row = 0; row < rows.count; row++) {
        if (this.#needsFlush) await this.#to.flush();
        if (skips?.(rows, row)) continue;
        const root = this.#trySmall(rows, row) ? undefined : this.#rootAt(rows, row);
        if (root !== undefined) batch.push(root);
      }
      if (batch.length >= BATCH) await this.#saveBatch(batch.splice(0));
      if (this.#pace.isDue(rows.count)) await this.#pace.pause();
    }
    await this.#saveBatch(batch);
  }

  async saveUnnamed(): Promise<void> {
    for (const rows of inspectorOf(this.#store).pages()) {
      for (let row = 0; row < rows.count; row++) {
        if (this.#needsFlush) await this.#to.flush();
        const root = isUnnamedRoot(rows, row) && !this.#trySmall(rows, row) ? this.#rootAt(rows, row) : undefined;
        if (root !== undefined) await this.#saveRoot(root);
      }
      if (this.#pace.isDue()) await this.#pace.pause();
    }
  }

  async saveStructures(records: Iterable<StructureRecord | undefined>): Promise<void> {
    for (const record of records) {
      if (record !== undefined && (await this.#saveStructure(record))) countRecord(record.fields, this.structureCounts);
      if (this.#pace.isDue()) await this.#pace.pause();
    }
  }

  async record(header: Header, message?: EncodedValue): Promise<void> {
    const to = this.#to;
    const bytes = encodeHeader(this.#encoder, header, message && formatOf(message.inband));
    let sum = 0;
    for (const chunk of [wordOf(bytes.length), bytes, ...(message ? [message.inband, ...message.buffers] : [])]) {
      if (to.tryWrite(chunk)) sum = crc32(chunk, sum);
      else sum = await this.#writeInPieces(chunk, sum);
    }
    const word = wordOf(sum);
    if (!to.tryWrite(word)) await to.write(word);
  }

  /** Returns the checksum `sum`, continued over `chunk`. */
  async #writeInPieces(chunk: Uint8Array, sum: number): Promise<number> {
    for (let at = 0; at < chunk.length; at += PIECE_BYTES) {
      const piece = chunk.subarray(at, at + PIECE_BYTES);
      sum = crc32(piece, sum);
      await this.#to.write(piece);
      if (this.#pace.isDue()) await this.#pace.pause();
    }
    return sum;
  }

  async #saveBatch(roots: Root[]): Promise<void> {
    for (const listed of roots.sort((a, b) => a.ref.slot - b.ref.slot)) {
      const name = listed.binding.name!;
      const contained = this.#containedByName.get(name);
      if (contained?.isWritten) continue;
      let root: Root | undefined = listed;
      while (root !== undefined) {
        if (contained !== undefined && contained.id !== idText(root.ref)) this.#bindings.delete(contained.id);
        root = (await this.#saveRoot(root)) ? undefined : this.#successorOf(name, root.ref);
        if (root !== undefined) for (const names of [this.lost, this.withHandles]) names.delete(name);
      }
      if (this.#pace.isDue()) await this.#pace.pause();
    }
  }

  /** Whether the largest small record might not fit in the buffer. */
  get #needsFlush(): boolean {
    return this.#to.used + DATA_BYTES + ObjectRow.size > this.#to.buffer.length;
  }

  /** Writes a root as a small record, if possible, while the scan still has it in the CPU cache. */
  #trySmall(rows: ObjectRows, row: number): boolean {
    const name = {
      bytes: rows.bytes,
      start: row * ObjectRow.size + ObjectRow.name,
      length: rows.word(row, ObjectRow.nameBytes),
    };
    if (rows.word(row, ObjectRow.pins) > 1 || (name.length > 0 && name.bytes[name.start] === STRUCTURE_MARK))
      return false;
    const ref = refsOf(this.#store).borrowAt(rows.words, (row * ObjectRow.size) / 4);
    if (this.#isContained(ref) || (this.#containedByName.size > 0 && this.#containedByName.has(rows.names(row).name!)))
      return false;
    const { byRef, counts } = structuresOf(this.#store).segment;
    const length = byRef.peek(ref);
    if (length < 0 || length === DATA_BYTES || counts[Exchange.buffers / 4] !== 0) return false;
    if (formatOf(this.#data, 0, length) > FORMAT_VERSION || mayHoldHandle(this.#data, length)) return false;
    const flags = rows.word(row, ObjectRow.mine);
    const pin = flags & Mine.PINNED_BY_NAME ? ItemFlag.PIN_NAME : flags & Mine.PINNED ? ItemFlag.PIN : 0;
    this.#to.used = writeSmallRecord(this.#to.buffer, this.#to.used, name, pin, {
      bytes: this.#data,
      start: 0,
      length,
    });
    this.count++;
    return true;
  }

  #isContained(ref: ObjectRef): boolean {
    return this.#bindings.size > 0 && this.#bindings.has(idText(ref));
  }

  /** Returns false if the object has been removed since it was listed, or cannot be read. */
  async #saveRoot({ ref, binding }: Root): Promise<boolean> {
    const copyRoot = this.#isContained(ref)
      ? undefined
      : (object: CopiedObject<number>) => this.#write(object, binding);
    return (await this.#copy(ref, binding.name ?? String(ref), copyRoot)) !== undefined;
  }

  async #saveStructure({ fields, objects = [], holdsHandles }: StructureRecord): Promise<boolean> {
    const label = `${fields.type} ${fields.name}`;
    if (holdsHandles) {
      this.withHandles.add(label);
      return false;
    }
    const contains: number[] = [];
    for (const ref of objects) {
      const number = await this.#copy(ref, label);
      if (number === undefined) return false;
      contains.push(number);
    }
    await this.record({ structure: fields, ...(contains.length > 0 && { contains }) });
    return true;
  }

  /** Saves an object and returns its number, or undefined if skipped. Omit `copyRoot` if records may contain it. */
  async #copy(
    ref: ObjectRef,
    label: string,
    copyRoot?: (object: CopiedObject<number>) => Promise<number>,
  ): Promise<number | undefined> {
    using held = refsOf(this.#store).tryHold(ref);
    if (held === undefined) return undefined;
    try {
      const { key, loss } = await this.#copier.copy(held, copyRoot === undefined, copyRoot);
      if (loss !== undefined && this.incomplete.size < MAX_REPORTED_NAMES) this.incomplete.add(label);
      return key;
    } catch (error) {
      if (!isUnreadable(this.#store, error)) throw error;
      const names = error instanceof HandleError ? this.withHandles : this.lost;
      if (this.#isMissing(held) && names.size < MAX_REPORTED_NAMES) names.add(label);
      return undefined;
    }
  }

  /**
   * Whether an object that could not be copied is a loss. One that has left the store meanwhile, such as an acknowledged
   * message, is none, unless the copy has found it damaged.
   */
  #isMissing(ref: ObjectRef): boolean {
    const before = this.#quarantined;
    this.#quarantined = this.#store.stats().quarantinedTotal;
    return this.#quarantined > before || this.#store.contains(ref);
  }

  #write({ ref, message, contained, containers, loss }: CopiedObject<number>, own?: Binding): Promise<number> {
    const binding = own ?? this.#bindings.get(idText(ref));
    const named = binding?.name === undefined ? undefined : this.#containedByName.get(binding.name);
    if (named !== undefined) named.isWritten = true;
    if (named && loss && this.incomplete.size < MAX_REPORTED_NAMES) this.incomplete.add(binding!.name!);
    const header = { ...binding, ...sharingOf(containers), ...(contained.length > 0 && { contains: contained }) };
    return this.#writeObject(header, message);
  }

  async #writeObject(header: Omit<ObjectHeader, "inband" | "buffers">, message: EncodedValue): Promise<number> {
    const buffers = message.buffers.map(buffer => buffer.length);
    await this.record({ ...header, inband: message.inband.length, buffers }, message);
    return this.count++;
  }

  /** Returns undefined for an object that is neither named nor pinned. */
  #rootAt(rows: ObjectRows, row: number): Root | undefined {
    const word = (field: number) => rows.word(row, field);
    const { name, structure } = rows.names(row);
    const flags = word(ObjectRow.mine);
    const pinned = { permanent: (flags & Mine.PINNED) !== 0, byName: (flags & Mine.PINNED_BY_NAME) !== 0 };
    if (!isReadable(ObjectState[word(ObjectRow.state)]) || structure !== undefined) return undefined;
    if (name === undefined && !pinned.permanent) return undefined;
    const ref = refsOf(this.#store).borrowAt(rows.words, (row * ObjectRow.size) / 4);
    return { ref, binding: this.#bindingOf(ref, name, word(ObjectRow.pins), pinned) };
  }

  /** Returns the object that has replaced `former` under a name, if any. */
  #successorOf(name: string, former: ObjectRef): Root | undefined {
    const refs = refsOf(this.#store);
    for (let ref = refs.lookUp(name); ref !== undefined && !ref.equals(former); ref = refs.lookUp(name)) {
      const info = inspectorOf(this.#store).objectInfo(ref);
      if (info?.name === name && isReadable(info.state))
        return { ref, binding: this.#bindingOf(ref, name, info.pins, info.pinned) };
      former = ref;
    }
    return undefined;
  }

  #bindingOf(ref: ObjectRef, name: string | undefined, all: number, pinned: Pinned): Binding {
    // If there are several pins, some may be temporary. Only permanent ones are saved.
    const permanent = pinned.permanent && all > 1 ? this.#pinsOf(ref) : all;
    const pins = pinned.permanent ? permanent - (pinned.byName ? 1 : 0) : 0;
    const binding: Binding = name === undefined ? {} : { name };
    if (pins > 0) binding.pins = pins;
    if (pinned.byName) binding.pinnedByName = true;
    return binding;
  }

  /** Counts the pins that no process owns. */
  #pinsOf(ref: ObjectRef): number {
    try {
      return this.#store.holders(ref).find(({ pid, kind }) => pid === 0 && kind === "pin")?.count ?? 0;
    } catch (error) {
      if (isUnreadable(this.#store, error)) return 0;
      throw error;
    }
  }
}

function isUnnamedRoot(rows: ObjectRows, row: number): boolean {
  return rows.word(row, ObjectRow.nameBytes) === 0 && (rows.word(row, ObjectRow.mine) & Mine.PINNED) !== 0;
}

function isReadable(state: string | undefined): boolean {
  return state === "sealed" || state === "spilled";
}

function sharingOf(containers: Containers): Pick<ObjectHeader, "isContained" | "sole"> {
  return containers === "none" ? {} : { isContained: true, ...(containers === "one" && { sole: true }) };
}

/** Empty objects don't count: each thread that uses shared structures has an empty draft as its session. */
function isLeftOut(rows: ObjectRows, row: number): boolean {
  const hasName = rows.word(row, ObjectRow.nameBytes) > 0;
  const isKept = hasName || rows.word(row, ObjectRow.contained) > 0 || isUnnamedRoot(rows, row);
  return !isKept && rows.wide(row, ObjectRow.bytes) > 0;
}
