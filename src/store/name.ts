import { BadNameError } from "../base/errors.ts";
import { NAME_BYTES } from "../native/layout.ts";
import { isRefText } from "../object/ref.ts";

/** Maximum length of a store name, in UTF-8 bytes. */
export const STORE_NAME_BYTES = 200;

const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

/** Decodes a name read from the core. Preserves a leading U+FEFF, which TextDecoder strips by default. */
export function nameOfBytes(bytes: Uint8Array): string {
  return utf8.decode(bytes);
}

/** Requires 1 to 512 bytes of UTF-8 and rejects ref strings, which always denote the ref. @throws BadNameError */
export function checkObjectName(name: string): string {
  check(name, "an object", NAME_BYTES);
  if (isRefText(name))
    throw bad(name, "an object", "is the text of a ref, and always means that object", "use another");
  return name;
}

/** Requires 1 to 200 bytes of UTF-8, no `/` at either end, no `..` segment and no NUL. @throws BadNameError */
export function checkStoreName(name: string): string {
  check(name, "a store", STORE_NAME_BYTES);
  if (name.startsWith("/") || name.endsWith("/")) throw bad(name, "a store", 'has a "/" at one end');
  if (name.split("/").includes("..")) throw bad(name, "a store", 'has a ".." segment');
  if (name.includes("\0")) throw bad(name, "a store", "has a NUL in it");
  return name;
}

function check(name: unknown, whose: string, maxBytes: number): asserts name is string {
  if (typeof name !== "string") throw bad(name, whose, "is not a string");
  if (name.length === 0) throw bad(name, whose, "is empty");
  if (!name.isWellFormed()) throw bad(name, whose, "has a lone surrogate");
  // A UTF-16 code unit is at most 3 bytes of UTF-8, so short names need no byte count.
  if (name.length > maxBytes / 3 && Buffer.byteLength(name) > maxBytes)
    throw bad(name, whose, `is longer than ${maxBytes} bytes`);
}

function bad(name: unknown, whose: string, why: string, advice = 'use something like "frames/17"'): BadNameError {
  const shown = typeof name === "string" ? JSON.stringify(name.slice(0, 80)) : typeof name;
  return new BadNameError(`the name of ${whose}, ${shown}, ${why}`, {}, advice);
}
