import { showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { NAME_BYTES } from "../native/layout.ts";
import { sha256Hasher } from "../runtime/values/hash.ts";

/** Maximum UTF-8 bytes per UTF-16 code unit. */
const MAX_BYTES_PER_UNIT = 3;

const HASHED = "#";

/** Name prefix of cached errors, which are stored as separate entries. */
const FAILED = "!";

/**
 * Maps keys to object names. A name consists of the length-prefixed namespaces, `=` and the key, so it is unambiguous.
 * A long name is hashed, and its entry stores the full key.
 */
export class EntryNames {
  /** The encoded namespaces that each name starts with. */
  readonly prefix: string;
  readonly #begin: string;

  constructor(prefix = "") {
    this.prefix = prefix;
    this.#begin = `${prefix}=`;
  }

  within(namespace: string): EntryNames {
    if (typeof namespace === "string") return new EntryNames(`${this.prefix}${namespace.length}:${namespace}`);
    throw new InvalidArgumentError(`the namespace is ${showValue(namespace)}`, {}, "pass a string");
  }

  /** Returns the object name for a key. @throws InvalidArgumentError if the key is not a string. */
  of(key: string): string {
    if (typeof key !== "string") throw new InvalidArgumentError(`the key is ${showValue(key)}`, {}, "pass a string");
    const name = this.#begin + key;
    const isShort = name.length * MAX_BYTES_PER_UNIT < NAME_BYTES || Buffer.byteLength(name) < NAME_BYTES;
    return isShort && key.isWellFormed() ? name : hashed(name);
  }

  /** Returns the name prefixes to scan for keys with this prefix. Includes all hashed names, which hide their keys. */
  startsOf(keyPrefix: string): string[] {
    return [this.#begin + keyPrefix, HASHED];
  }

  /** Extracts the key from a name. Returns undefined if the name is hashed or belongs to another namespace. */
  keyIn(name: string): string | undefined {
    return name.startsWith(this.#begin) ? name.slice(this.#begin.length) : undefined;
  }
}

/** Returns the names of a cache's root, and then of each nested namespace. */
export function namesAlong(namespaces: readonly string[]): EntryNames[] {
  const spaces = [new EntryNames()];
  for (const namespace of namespaces) spaces.push(spaces.at(-1)!.within(namespace));
  return spaces;
}

/** Whether a name is a hash, in which case the entry stores the full key. */
export function isHashed(name: string): boolean {
  return name[0] === HASHED;
}

/** Returns the name under which an entry's error is stored. */
export function failedName(name: string): string {
  return `${FAILED}${isHashed(name) || Buffer.byteLength(name) < NAME_BYTES ? name : hashed(name)}`;
}

/** Whether an object holds a cached error rather than a value. */
export function isFailedName(name: string): boolean {
  return name.startsWith(FAILED);
}

/** What an object's name reveals about its entry. */
export interface EntryName {
  /** Outermost first. */
  namespaces: string[];
  /** Null if the name is hashed, which also hides the namespaces. */
  key: string | null;
  isError: boolean;
}

/** The inverse of `EntryNames.of` and `failedName`. Returns undefined for a name that they cannot produce. */
export function parseEntryName(name: string): EntryName | undefined {
  const isError = isFailedName(name);
  const namespaces: string[] = [];
  let rest = isError ? name.slice(FAILED.length) : name;
  if (isHashed(rest)) return { namespaces, key: null, isError };
  while (!rest.startsWith("=")) {
    const length = /^\d+(?=:)/.exec(rest)?.[0];
    if (length === undefined) return undefined;
    const end = length.length + 1 + Number(length);
    namespaces.push(rest.slice(length.length + 1, end));
    rest = rest.slice(end);
  }
  return { namespaces, key: rest.slice(1), isError };
}

function hashed(name: string): string {
  return HASHED + sha256Hasher().update(Buffer.from(name, "utf16le")).digest("base64url");
}
