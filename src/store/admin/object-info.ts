import { Mine, ObjectState } from "../../native/code.ts";
import { ObjectRow, u64 } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { localText, ObjectRef } from "../../object/ref.ts";
import { type Names, namesOf, type StructureName } from "../structure-name.ts";
import type { CallSites } from "./call-sites.ts";

const INSPECT = Symbol.for("nodejs.util.inspect.custom");
const ROWS = 64;
const SHOWN_OBJECTS = 100;

/**
 * One object of a store.
 *
 * @example `const pinned = [...store.objects()].filter(({ pins }) => pins > 0);`
 */
export interface ObjectInfo {
  /** Text for `ObjectRef.parse`; nothing is pinned. */
  ref: string;
  /** The name that is bound to it now. */
  name: string | undefined;
  /** The lock, counter, channel or the like that this object is: programs change it in place, and it has no `name`. */
  structure: StructureName | undefined;
  /**
   * `freed` and `gone` objects are listed while somebody holds them. `spilled` ones are on disk. The bytes of `promised` ones are not here yet:
   * another node has them, or they are still to be made.
   */
  state: "created" | "sealed" | "freed" | "gone" | "spilled" | "promised";
  /** Bytes of payload. */
  bytes: number;
  /** Its bytes in the heap. */
  extent: number;
  /** When it was made; whole seconds. */
  made: Date;
  /** Pins on it. */
  pins: number;
  /** Whether one of the pins lasts until `unpin` or `free`, and whether one lasts as long as the name. The others end by themselves. */
  pinned: { forGood: boolean; byName: boolean };
  /** Sealed objects that contain it. */
  contained: number;
  /** Refs that it contains. */
  references: number;
  /** Processes with views on it. */
  leases: number;
  /** Processes with refs to it. */
  handles: number;
  /** Process that made it. */
  creator: number;
  /** Whether this process has views of it, has refs to it, and made it. */
  mine: { leased: boolean; handled: boolean; made: boolean };
  /** The line of the program that made it, if this Store did, has `callSites`, and still remembers. */
  site: string | undefined;
}

/** Memory for rows of `plasmid_object_row`, which the core fills. */
export class ObjectRows {
  /** The number of rows that `pagesOf` has filled. */
  count = 0;
  readonly words: Uint32Array;
  readonly #bytes: Buffer;

  constructor(capacity: number) {
    const memory = new ArrayBuffer(capacity * ObjectRow.size);
    this.words = new Uint32Array(memory);
    this.#bytes = Buffer.from(memory);
  }

  names(row: number): Names {
    return namesOf(this.#bytes, row * ObjectRow.size + ObjectRow.name, this.word(row, ObjectRow.nameBytes));
  }

  info(row: number, sites?: CallSites): ObjectInfo {
    const word = (field: number) => this.word(row, field);
    const wide = (field: number) => this.wide(row, field);
    const ref = new ObjectRef(word(0), word(4), word(8), word(12), word(16), null, null).toString();
    const { name, structure } = this.names(row);
    const mine = word(ObjectRow.mine);
    return {
      ref,
      name,
      structure,
      state: ObjectState[word(ObjectRow.state)] as ObjectInfo["state"],
      bytes: wide(ObjectRow.bytes),
      extent: wide(ObjectRow.extent),
      made: new Date(wide(ObjectRow.madeMs)),
      pins: word(ObjectRow.pins),
      contained: word(ObjectRow.contained),
      references: word(ObjectRow.references),
      leases: word(ObjectRow.leases),
      handles: word(ObjectRow.handles),
      creator: word(ObjectRow.creator),
      pinned: { forGood: (mine & Mine.PINNED) !== 0, byName: (mine & Mine.PINNED_BY_NAME) !== 0 },
      mine: {
        leased: (mine & Mine.LEASED) !== 0,
        handled: (mine & Mine.HANDLED) !== 0,
        made: (mine & Mine.MADE) !== 0,
      },
      site: sites?.of(ref),
    };
  }

  /** A field of `ObjectRow` with 32 bits. The first word of `ref` is the slot. */
  word(row: number, field: number): number {
    return this.words[(row * ObjectRow.size + field) >> 2]!;
  }

  /** A field with 64 bits. */
  wide(row: number, field: number): number {
    return u64(this.words, row * ObjectRow.size + field);
  }
}

/** The rows of all objects, or of those behind the one of the text `after`. A page is only valid until the next one. */
export function* pagesOf(segment: Segment, after?: string): Generator<ObjectRows, void> {
  const rows = new ObjectRows(ROWS);
  const next = Uint32Array.of(after === undefined ? 1 : ObjectRef.parse(after).slot + 1);
  do {
    rows.count = segment.check(segment.core.plasmid_list(segment.at, next[0]!, rows.words, ROWS, next));
    yield rows;
  } while (next[0] !== 0);
}

/** Every object of the store, or those behind the one of the text `after`. They are read a page at a time. */
export function* objectsOf(segment: Segment, sites?: CallSites, after?: string): Generator<ObjectInfo, void> {
  for (const rows of pagesOf(segment, after)) for (let row = 0; row < rows.count; row++) yield rows.info(row, sites);
}

/** As `objectsOf`. Printing the generator shows the first objects, and does not advance it. */
export function printableObjectsOf(...given: Parameters<typeof objectsOf>): Generator<ObjectInfo, void> {
  const shown = () => Array.from(objectsOf(...given).take(SHOWN_OBJECTS));
  return Object.defineProperty(objectsOf(...given), INSPECT, { value: shown });
}

/** The object of a ref; undefined if it is not there. */
export function objectInfoOf(segment: Segment, ref: ObjectRef): ObjectInfo | undefined {
  if (ref.slot === 0) return undefined;
  const rows = new ObjectRows(1);
  const count = segment.check(segment.core.plasmid_list(segment.at, ref.slot, rows.words, 1, new Uint32Array(1)));
  const info = count === 0 ? undefined : rows.info(0);
  return info?.ref === localText(ref) ? info : undefined;
}

/** The names of all objects, as far as programs have named them. It takes a fraction of the time of `objectsOf`. */
export function* objectNamesOf(segment: Segment): Generator<string, void> {
  for (const rows of pagesOf(segment)) {
    for (let row = 0; row < rows.count; row++) {
      const { name } = rows.names(row);
      if (name !== undefined) yield name;
    }
  }
}
