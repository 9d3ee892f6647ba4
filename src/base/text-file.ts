/**
 * Decodes a text file in UTF-8, or in UTF-16 with a byte-order mark. Strips the mark and converts CRLF to LF, so the
 * result does not depend on the editor that saved the file.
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

/** Detects the encoding from the byte-order mark. Defaults to UTF-8. */
export function encodingOf([a, b]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  return a === 0xff && b === 0xfe ? "utf-16le" : a === 0xfe && b === 0xff ? "utf-16be" : "utf-8";
}

/** Detects a UTF-32 byte-order mark. Check it before UTF-16, because the UTF-32LE mark starts with the UTF-16LE one. */
function isUtf32([a, b, c, d]: Uint8Array): boolean {
  return (a === 0xff && b === 0xfe && c === 0 && d === 0) || (a === 0 && b === 0 && c === 0xfe && d === 0xff);
}
