/**
 * Decodes a text that a person saved: UTF-8, or UTF-16 with a byte-order mark. The result has neither the mark nor carriage returns before
 * line feeds, so the same text gives the same value whatever program saved it.
 *
 * @throws TypeError if the bytes are not valid text
 */
export function decodeText(bytes: Uint8Array): string {
  if (isUtf32(bytes)) throw new TypeError("it is in UTF-32: save it as UTF-8");
  const encoding = encodingOf(bytes);
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes).replaceAll("\r\n", "\n");
  } catch {
    throw new TypeError(`it is not in ${encoding.toUpperCase()}: save it as UTF-8`);
  }
}

/** The encoding that the byte-order mark names, or else UTF-8. */
export function encodingOf([a, b]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  return a === 0xff && b === 0xfe ? "utf-16le" : a === 0xfe && b === 0xff ? "utf-16be" : "utf-8";
}

/** Its mark in one byte order begins as that of UTF-16 does. */
function isUtf32([a, b, c, d]: Uint8Array): boolean {
  return (a === 0xff && b === 0xfe && c === 0 && d === 0) || (a === 0 && b === 0 && c === 0xfe && d === 0xff);
}
