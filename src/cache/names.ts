import { createHash } from "node:crypto";
import { shown } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { NAME_BYTES } from "../native/layout.ts";

/** No character of UTF-16 takes more bytes of UTF-8. */
const MOST_BYTES_PER_UNIT = 3;

const HASHED = "#";

/** The start of the names of errors, which are entries beside the values. */
const FAILED = "!";

/**
 * Names of a cache's objects. A name is the namespaces, each with its length, then `=` and the key, so no two keys share a name. A long key is
 * hashed, and its entry has the whole key.
 */
export class EntryNames {
  /** The namespaces, as the names have them. */
  readonly prefix: string;
  readonly #begin: string;

  constructor(prefix = "") {
    this.prefix = prefix;
    this.#begin = `${prefix}=`;
  }

  within(namespace: string): EntryNames {
    if (typeof namespace === "string") return new EntryNames(`${this.prefix}${namespace.length}:${namespace}`);
    throw new InvalidArgumentError(`the namespace is ${shown(namespace)}`, {}, "give a text");
  }

  /** The name for a key. @throws InvalidArgumentError if it is no text. */
  of(key: string): string {
    if (typeof key !== "string") throw new InvalidArgumentError(`the key is ${shown(key)}`, {}, "give a text");
    const name = this.#begin + key;
    const isShort = name.length * MOST_BYTES_PER_UNIT < NAME_BYTES || Buffer.byteLength(name) < NAME_BYTES;
    return isShort && key.isWellFormed() ? name : hashed(name);
  }

  /** The key in a name, or undefined if it is hashed or from another namespace. */
  keyIn(name: string): string | undefined {
    return name.startsWith(this.#begin) ? name.slice(this.#begin.length) : undefined;
  }
}

/** Does the entry have to say which key it is for? */
export function isHashed(name: string): boolean {
  return name.startsWith(HASHED);
}

/** The name of the error that belongs to an entry. */
export function failedName(name: string): string {
  return `${FAILED}${isHashed(name) || Buffer.byteLength(name) < NAME_BYTES ? name : hashed(name)}`;
}

function hashed(name: string): string {
  return HASHED + createHash("sha256").update(Buffer.from(name, "utf16le")).digest("base64url");
}
