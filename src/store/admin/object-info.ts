import { Mine, ObjectState } from "../../native/code.ts";
import { ObjectRow, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { localText, ObjectRef } from "../../object/ref.ts";
import { type Names, namesOf, type StructureName } from "../structure-name.ts";
import type { CallSites } from "./call-sites.ts";

const INSPECT = Symbol.for("nodejs.util.inspect.custom");
const ROWS = 64;
const SHOWN_OBJECTS = 100;
const MAX_PATTERN_BYTES = 255;

/** Describes one object in a store. */
export interface ObjectInfo {
  /** A string for `ObjectRef.parse`. It does not retain the object. */
  ref: string;
  /** The name currently bound to the object. */
  name: string | undefined;
  /** Set if the object is a mutable shared structure, such as a lock, counter or channel. It then has no `name`. */
  structure: StructureName | undefined;
  /**
   * `freed` and `gone` objects are listed while they are still held. `spilled` objects are on disk. `promised` objects
   * are on another node or have not been created yet.
   */
  state: "created" | "sealed" | "freed" | "gone" | "spilled" | "promised";
  /** Payload size in bytes. The tables that versions of a collection share are unnamed objects, with sizes of their own. */
  bytes: number;
  /** Heap space used, in bytes. */
  extent: number;
  /** Creation time, to the second. */
  createdAt: Date;
  /** Number of pins. */
  pins: number;
  /** `permanent`: a pin lasts until `unpin` or `free`. `byName`: a pin lasts as long as the name. Other pins expire. */
  pinned: {
    permanent: boolean;
    byName: boolean;
  };
  /** Number of sealed objects that contain this one. */
  contained: number;
  /** Number of refs in the object. */
  references: number;
  /** Number of processes with views on the object. */
  leases: number;
  /** Number of processes with refs to the object. */
  handles: number;
  /** Pid of the process that created the object. */
  creator: number;
  /** Set if the creator is in another pid namespace: the inode number of that namespace. */
  creatorNamespace?: number;
  /** Whether this process has views on the object, has refs to it, and created it. */
  thisProcess: { hasViews: boolean; hasRefs: boolean; isCreator: boolean };
  /** The source line that created the object, if this Store recorded it with `callSites`. */
  site: string | undefined;
}

/** A buffer of `plasmid_object_row`s for the core to fill. */
export class ObjectRows {
  /** The number of rows that `pagesOf` has filled. */
  count = 0;
  readonly words: Uint32Array;
  readonly bytes: Buffer;

  constructor(capacity: number) {
    const memory = new ArrayBuffer(capacity * ObjectRow.size);
    this.words = new Uint32Array(memory);
    this.bytes = Buffer.from(memory);
  }

  names(row: number): Names {
    return namesOf(this.bytes, row * ObjectRow.size + ObjectRow.name, this.word(row, ObjectRow.nameBytes));
  }

  info(row: number, sites?: CallSites): ObjectInfo {
    const word = (field: number) => this.word(row, field);
    const wide = (field: number) => this.wide(row, field);
    const ref = new ObjectRef(word(0), word(4), word(8), word(12), word(16), null, null).toString();
    const { name, structure } = this.names(row);
    const has = (flag: number) => (word(ObjectRow.mine) & flag) !== 0;
    const creatorNamespace = word(ObjectRow.creatorNamespace);
    return {
      ref,
      name,
      structure,
      state: ObjectState[word(ObjectRow.state)] as ObjectInfo["state"],
      bytes: wide(ObjectRow.bytes),
      extent: wide(ObjectRow.extent),
      createdAt: new Date(wide(ObjectRow.madeMs)),
      pins: word(ObjectRow.pins),
      contained: word(ObjectRow.contained),
      references: word(ObjectRow.references),
      leases: word(ObjectRow.leases),
      handles: word(ObjectRow.handles),
      creator: word(ObjectRow.creator),
      ...(creatorNamespace !== 0 && { creatorNamespace }),
      pinned: { permanent: has(Mine.PINNED), byName: has(Mine.PINNED_BY_NAME) },
      thisProcess: { hasViews: has(Mine.LEASED), hasRefs: has(Mine.HANDLED), isCreator: has(Mine.MADE) },
      site: sites?.of(ref),
    };
  }

  /** Reads a 32-bit field of a row. `field` is a byte offset from `ObjectRow`. */
  word(row: number, field: number): number {
    return this.words[(row * ObjectRow.size + field) >> 2]!;
  }

  /** Reads a 64-bit field. */
  wide(row: number, field: number): number {
    return u64(this.words, row * ObjectRow.size + field);
  }
}

export interface Scan {
  /**
   * The core skips the objects whose names start with none of these. It may compare only the first part of a pattern,
   * so check the names again.
   */
  patterns?: readonly (string | Uint8Array)[];
  /** Bits of `ScanFlag`. */
  flags?: number;
  /** The ref string after which to resume a scan by slot. */
  after?: string;
}

/** Returns the patterns for a user's filter. An empty one selects all objects, including those without a name. */
export function patternsOf(text: string): string[] {
  return text === "" ? [] : [text];
}

function encodePattern(pattern: string | Uint8Array): number[] {
  // Stop at a lone surrogate: it has no UTF-8, but can match half of a pair.
  const bytes = typeof pattern === "string" ? Buffer.from(pattern.toWellFormed().split("\ufffd", 1)[0]!) : pattern;
  const compared = bytes.subarray(0, MAX_PATTERN_BYTES);
  return [compared.length, ...compared];
}

/** Yields a page of object rows for each short step of a scan. A page may be empty, and overwrites the previous one. */
export function* pagesOf(
  segment: Segment,
  { patterns = [], flags = 0, after }: Scan = {},
): Generator<ObjectRows, void> {
  const rows = new ObjectRows(ROWS);
  const filter = patterns.length === 0 ? null : Uint8Array.from(patterns.flatMap(encodePattern));
  const cursor = Uint32Array.of(after === undefined ? 0 : ObjectRef.parse(after).slot + 1);
  do {
    const count = segment.core.plasmid_scan(segment.at, flags, filter, filter?.length ?? 0, cursor, rows.words, ROWS);
    rows.count = segment.check(count);
    yield rows;
  } while (cursor[0] !== 0);
}

export function* objectsOf(segment: Segment, sites?: CallSites, scan?: Scan): Generator<ObjectInfo, void> {
  for (const rows of pagesOf(segment, scan)) for (let row = 0; row < rows.count; row++) yield rows.info(row, sites);
}

/** Like `objectsOf`, but printing the generator shows the first objects without advancing it. */
export function printableObjectsOf(...given: Parameters<typeof objectsOf>): Generator<ObjectInfo, void> {
  const shown = () => Array.from(objectsOf(...given).take(SHOWN_OBJECTS));
  return Object.defineProperty(objectsOf(...given), INSPECT, { value: shown });
}

/** Describes one object, or returns undefined if it is not in the store. */
export function objectInfoOf(segment: Segment, ref: ObjectRef): ObjectInfo | undefined {
  if (ref.slot === 0) return undefined;
  const rows = new ObjectRows(1);
  const count = segment.check(
    segment.core.plasmid_scan(segment.at, 0, null, 0, Uint32Array.of(ref.slot), rows.words, 1),
  );
  const info = count === 0 ? undefined : rows.info(0);
  return info?.ref === localText(ref) ? info : undefined;
}
