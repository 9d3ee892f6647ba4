import { parametersOf } from "./fields.ts";
import { HttpError } from "./http-error.ts";

/** TextDecoder reads these as windows-1252, which has other characters from 0x80 on. */
const LATIN_1 = /^(?:iso[-_]?8859-?1(?::1987)?|latin-?1|l1)$/;
const ASCII = /^(?:(?:us-)?ascii|ansi_x3\.4-1968)$/;

function charsetOf(contentType: string): string {
  const charset = parametersOf(contentType).get("charset");
  // Clients also label UTF-8 as ASCII. Any other superset of ASCII fails to decode.
  return !charset || ASCII.test(charset) ? "utf-8" : charset;
}

/** Decodes a text as it is. @throws HttpError if its charset is unknown; TypeError if the bytes are not of it */
export function decodeExactly(body: Uint8Array, contentType = ""): string {
  const charset = charsetOf(contentType);
  if (LATIN_1.test(charset)) return Buffer.from(body.buffer, body.byteOffset, body.length).toString("latin1");
  // Only in UTF-16 is the byte-order mark not a part of the text (RFC 2781).
  const hasMark = charset === "utf-16";
  const encoding = hasMark && body[0] === 0xfe && body[1] === 0xff ? "utf-16be" : charset;
  let decoder: TextDecoder;
  try {
    decoder = new TextDecoder(encoding as Bun.Encoding, { fatal: true, ignoreBOM: !hasMark });
  } catch {
    throw new HttpError(415, "ERR_PLASMID_TYPE", `the charset ${charset} is unknown: send the text in utf-8`);
  }
  return decoder.decode(body);
}
