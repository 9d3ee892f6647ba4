import { BadNameError } from "../base/errors.ts";
import { NAME_BYTES } from "../native/layout.ts";
import { isRefText } from "../object/ref.ts";

/** Maximum length of a store name, in UTF-8 bytes. */
export const MAX_STORE_NAME_BYTES = 200;

const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Decodes a name read from the core. Preserves a leading U+FEFF, which TextDecoder strips by default. */
export function nameOfBytes(bytes: Uint8Array): string {
  return utf8.decode(bytes);
}

/** Validates an object name: 1 to 512 bytes of UTF-8, and not the string form of a ref. @throws BadNameError */
export function checkObjectName(name: string): string {
  check(name, "an object", NAME_BYTES);
  if (isRefText(name))
    throw badName(name, "an object", "is a ref string, which always refers to that object", "choose another name");
  return name;
}

/** Validates a store name: 1 to 200 bytes, no `/` at either end, no `..` segment, no NUL. @throws BadNameError */
export function checkStoreName(name: string): string {
  check(name, "a store", MAX_STORE_NAME_BYTES);
  if (name.startsWith("/") || name.endsWith("/")) throw badName(name, "a store", 'starts or ends with "/"');
  if (name.split("/").includes("..")) throw badName(name, "a store", 'has a ".." segment');
  if (name.includes("\0")) throw badName(name, "a store", "contains a NUL character");
  return name;
}

function check(name: unknown, owner: string, maxBytes: number): asserts name is string {
  if (typeof name !== "string") throw badName(name, owner, "is not a string");
  if (name.length === 0) throw badName(name, owner, "is empty");
  if (!name.isWellFormed()) throw badName(name, owner, "has a lone surrogate");
  // A UTF-16 code unit is at most 3 bytes of UTF-8, so short names need no byte count.
  if (name.length > maxBytes / 3 && Buffer.byteLength(name) > maxBytes)
    throw badName(name, owner, `is longer than ${maxBytes} bytes`);
}

function badName(name: unknown, owner: string, why: string, advice = 'use something like "frames/17"'): BadNameError {
  const shown = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : typeof name;
  return new BadNameError(`the name of ${owner}, ${shown}, ${why}`, {}, advice);
}
