import { invalidText } from "../../base/text-file.ts";
import { parametersOf } from "./fields.ts";
import { HttpError } from "./http-error.ts";

/** Charset names for Latin-1. TextDecoder would decode them as windows-1252, which differs from 0x80 on. */
const LATIN_1 = /^(?:iso[-_]?8859-?1(?::1987)?|latin-?1|l1)$/;
const ASCII = /^(?:(?:us-)?ascii|ansi_x3\.4-1968)$/;

function charsetOf(contentType: string): string {
  const charset = parametersOf(contentType).get("charset");
  // Treat "ASCII" as UTF-8, because some clients label UTF-8 that way. Invalid UTF-8 is still rejected.
  return !charset || ASCII.test(charset) ? "utf-8" : charset;
}

/** Decodes text without normalizing it. @throws HttpError for an unknown charset; TypeError for invalid bytes */
export function decodeExactly(body: Uint8Array, contentType = ""): string {
  const charset = charsetOf(contentType);
  if (LATIN_1.test(charset)) return Buffer.from(body.buffer, body.byteOffset, body.length).toString("latin1");
  // The byte-order mark is stripped only for UTF-16 (RFC 2781).
  const hasMark = charset === "utf-16";
  const encoding = hasMark && body[0] === 0xfe && body[1] === 0xff ? "utf-16be" : charset;
  let decoder: TextDecoder;
  try {
    decoder = new TextDecoder(encoding as Bun.Encoding, { fatal: true, ignoreBOM: !hasMark });
  } catch {
    throw new HttpError(415, "ERR_PLASMID_TYPE", `the charset ${charset} is unknown: send the text in utf-8`);
  }
  try {
    return decoder.decode(body);
  } catch (error) {
    throw decoder.encoding === "utf-8" ? invalidText(body, "utf-8") : error;
  }
}
