import { BadNameError } from "../base/errors.ts";
import { NAME_BYTES } from "../native/layout.ts";

/** The kinds of shared structures, each with the letter that begins its names in the store. */
export const StructureKind = {
  lock: "L",
  semaphore: "S",
  counter: "N",
  limiter: "R",
  channel: "C",
  cache: "K",
} as const;

export type StructureKind = (typeof StructureKind)[keyof typeof StructureKind];

/**
 * A lock, counter, channel or the like, which is an object of the store, too.
 *
 * @example `for (const { structure } of store.objects()) if (structure?.kind === "lock") console.log(structure.name);`
 */
export interface StructureName {
  kind: keyof typeof StructureKind;
  /** As the program gave it. */
  name: string;
}

/** No name of an object begins with this byte, because it is not UTF-8. */
const MARK = 0xff;

/** Separates the name that the program gave from settings, for structures that differ by them. */
const SETTINGS = "\0";

const KINDS = new Map(Object.entries(StructureKind).map(([kind, letter]) => [letter.charCodeAt(0), kind]));

export function kindName(kind: StructureKind): StructureName["kind"] {
  return KINDS.get(kind.charCodeAt(0)) as StructureName["kind"];
}

const encoder = new TextEncoder();

/** The bytes that name a structure in the store. @throws BadNameError */
export function bytesOfStructure(kind: StructureKind, name: string, settings?: string): Uint8Array {
  const text = typeof name === "string" && name.isWellFormed() ? encoder.encode(name) : new Uint8Array();
  const end = encoder.encode(settings === undefined ? "" : `${SETTINGS}${settings}`);
  const most = NAME_BYTES - 2 - end.length;
  if (text.length > 0 && text.length <= most) return Uint8Array.of(MARK, kind.charCodeAt(0), ...text, ...end);
  const shown = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : typeof name;
  throw new BadNameError(`the name ${shown} is not possible`, {}, `give a text of 1 to ${most} bytes of UTF-8`);
}

/** The name of an object, or the structure that it is. */
export interface Names {
  name: string | undefined;
  structure: StructureName | undefined;
}

/** Reads the `length` bytes of a name at `at` of the core's rows. A view for each name would lengthen the collector's pauses. */
export function namesOf(rows: Buffer, at: number, length: number): Names {
  if (length === 0) return { name: undefined, structure: undefined };
  if (rows[at] !== MARK) return { name: rows.toString("utf8", at, at + length), structure: undefined };
  const kind = KINDS.get(rows[at + 1]!) as StructureName["kind"];
  const text = rows.toString("utf8", at + 2, at + length);
  return {
    name: undefined,
    structure: { kind, name: kind === "limiter" ? text.slice(0, text.lastIndexOf(SETTINGS)) : text },
  };
}
