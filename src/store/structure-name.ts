import { BadNameError } from "../base/errors.ts";
import { NAME_BYTES } from "../native/layout.ts";

/** The kinds of shared structures, each with the letter that prefixes its names in the store. */
export const StructureKind = {
  lock: "L",
  semaphore: "S",
  counter: "N",
  limiter: "R",
  channel: "C",
  failures: "F",
  cache: "K",
  snapshot: "P",
  journal: "J",
} as const;

export type StructureKind = (typeof StructureKind)[keyof typeof StructureKind];

/**
 * Identifies a shared structure, such as a lock, counter or channel. Structures are listed among the store's objects.
 */
export interface StructureName {
  kind: keyof typeof StructureKind;
  /** The name that the application chose. */
  name: string;
}

/** First byte of every structure name. It is invalid in UTF-8, so object names cannot collide with these. */
export const STRUCTURE_MARK = 0xff;

/** Separates the name from the settings, for structures whose settings are part of their identity. */
const SETTINGS = "\0";

const KINDS = new Map(Object.entries(StructureKind).map(([kind, letter]) => [letter.charCodeAt(0), kind]));

export function kindName(kind: StructureKind): StructureName["kind"] {
  return KINDS.get(kind.charCodeAt(0)) as StructureName["kind"];
}

const encoder = new TextEncoder();

/** Returns the bytes that start the names of all structures of a kind. */
export function prefixOfKind(kind: StructureKind): Uint8Array {
  return Uint8Array.of(STRUCTURE_MARK, kind.charCodeAt(0));
}

/** Encodes the name under which a structure is stored. @throws BadNameError */
export function bytesOfStructure(kind: StructureKind, name: string, settings?: string): Uint8Array {
  const text = typeof name === "string" && name.isWellFormed() ? encoder.encode(name) : new Uint8Array();
  const end = encoder.encode(settings === undefined ? "" : `${SETTINGS}${settings}`);
  const maxBytes = NAME_BYTES - 2 - end.length;
  if (text.length > 0 && text.length <= maxBytes)
    return Uint8Array.of(STRUCTURE_MARK, kind.charCodeAt(0), ...text, ...end);
  const shown = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : typeof name;
  throw new BadNameError(`the name ${shown} is invalid`, {}, `use a string of 1 to ${maxBytes} bytes of UTF-8`);
}

/** An object's name or, for a shared structure, its kind and name. */
export interface Names {
  name: string | undefined;
  structure: StructureName | undefined;
}

/** Decodes the name at offset `at` of `rows`. Avoids creating a view per name, which would lengthen GC pauses. */
export function namesOf(rows: Buffer, at: number, length: number): Names {
  if (length === 0) return { name: undefined, structure: undefined };
  if (rows[at] !== STRUCTURE_MARK) return { name: rows.toString("utf8", at, at + length), structure: undefined };
  const kind = KINDS.get(rows[at + 1]!) as StructureName["kind"];
  const text = rows.toString("utf8", at + 2, at + length);
  return {
    name: undefined,
    structure: {
      kind,
      name: kind === "limiter" || kind === "failures" ? text.slice(0, text.lastIndexOf(SETTINGS)) : text,
    },
  };
}
