import { toHex } from "../../runtime/values/hex.ts";
import {
  type Decoder,
  type DecoderOptions,
  INCOMPLETE_ENCODINGS,
  standardDecoder,
} from "../../runtime/values/text-decoder.ts";
import { attempt } from "../attempt.ts";

/** A name that `encodingNamed` returns, or "latin1", which TextDecoder would take for Windows-1252. */
type Encoding = string;

/** The bytes are not valid in the encoding that was assumed. */
export class EncodingError extends TypeError {}

/** Returns the standard name of an encoding such as "cp1252", or undefined if it is unknown. */
export function encodingNamed(label: string): Encoding | undefined {
  return attempt(() => new TextDecoder(label as Bun.Encoding).encoding);
}

/**
 * Decodes a text file in UTF-8, or in UTF-16 with a byte-order mark. Strips the mark and converts CRLF to LF, so the
 * result does not depend on the editor that saved the file.
 *
 * @throws TypeError with the line, if the bytes are not valid text
 */
export function decodeText(bytes: Uint8Array): string {
  const encoding = checkedEncodingOf(bytes);
  return decode(decoderOf(encoding, { fatal: true }), bytes, 1, false);
}

/**
 * Like `decodeText`, for a file that arrives in chunks. The first chunk must contain the whole byte-order mark.
 *
 * @param declared the encoding of a file without such a mark
 */
export async function* decodeTextStream(
  chunks: AsyncIterable<Uint8Array>,
  declared?: Encoding,
): AsyncGenerator<string> {
  let decoder: Decoder | undefined;
  let rest: Uint8Array = new Uint8Array(0);
  let line = 1;
  let isStart = true;
  for await (const chunk of chunks) {
    decoder ??= decoderOf(checkedEncodingOf(chunk, declared), { fatal: true, ignoreBOM: true });
    const bytes = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const end = completeLength(bytes, decoder.encoding);
    // UTF is cut between characters, so it needs no streaming mode, which is slower. Other encodings need it:
    // they have characters of several bytes, and without it Node.js 24.0 decodes Windows-1252 as Latin-1.
    const text = decode(decoder, bytes.subarray(0, end), line, !decoder.encoding.startsWith("utf-"));
    rest = bytes.subarray(end);
    line += countLineBreaks(text);
    yield isStart && text.startsWith("\ufeff") ? text.slice(1) : text;
    isStart &&= end === 0;
  }
  const text = decoder === undefined ? "" : decode(decoder, rest, line, false);
  yield isStart && text.startsWith("\ufeff") ? text.slice(1) : text;
}

export function decoderOf(encoding: Encoding, options?: DecoderOptions): Decoder {
  if (encoding !== "latin1") return standardDecoder(encoding, options);
  return { encoding, decode: bytes => Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("latin1") };
}

/** Returns the length of a chunk without a last character that the next chunk may continue, such as the CR of a CRLF. */
function completeLength(bytes: Uint8Array, encoding: Encoding): number {
  const { length } = bytes;
  if (encoding === "utf-8")
    for (let at = length - 1; at >= length - 3 && bytes[at]! >= 0x80; at--) if (bytes[at]! >= 0xc0) return at;
  if (!encoding.startsWith("utf-16")) return bytes[length - 1] === 0x0d ? length - 1 : length;
  const end = length - (length % 2);
  const [high, low] = encoding === "utf-16be" ? [bytes[end - 2], bytes[end - 1]] : [bytes[end - 1], bytes[end - 2]];
  return (high === 0 && low === 0x0d) || (high! & 0xfc) === 0xd8 ? end - 2 : end;
}

function decode(decoder: Decoder, bytes: Uint8Array, line: number, stream: boolean): string {
  try {
    return decoder.decode(bytes, { stream }).replaceAll("\r\n", "\n");
  } catch (error) {
    throw error instanceof TypeError ? invalidText(bytes, decoder.encoding, line) : error;
  }
}

/** Returns the error for bytes that are not valid in `encoding`. They start on the line `firstLine` of their file. */
export function invalidText(bytes: Uint8Array, encoding: Encoding, firstLine = 1): TypeError {
  const text = decoderOf(encoding, { ignoreBOM: true }).decode(bytes, { stream: false });
  // The decoder writes U+FFFD for invalid bytes, but the file may also contain that character itself.
  const replacement = { "utf-8": [0xef, 0xbf, 0xbd], "utf-16le": [0xfd, 0xff], "utf-16be": [0xff, 0xfd] }[encoding];
  let [index, offset] = [0, 0];
  for (const match of text.matchAll(/\ufffd/g)) {
    offset += Buffer.byteLength(text.slice(index, match.index), encoding === "utf-8" ? "utf8" : "utf16le");
    index = match.index;
    if (replacement?.some((byte, i) => bytes[offset + i] !== byte) ?? true) break;
  }
  const line = firstLine + countLineBreaks(text.slice(0, index).replaceAll("\r\n", "\n"));
  if (INCOMPLETE_ENCODINGS.includes(encoding)) {
    const what = `a character that is not in ${encoding.toUpperCase()}, or that Node.js cannot decode`;
    return new TypeError(`line ${line} has ${what}: save it as UTF-8, or run this command with Bun`);
  }
  const byte = toHex(bytes.subarray(offset, offset + 1)).toUpperCase();
  const what = replacement === undefined ? "an invalid byte" : `the byte 0x${byte}`;
  return new EncodingError(`it is not in ${encoding.toUpperCase()}: save it as UTF-8 (line ${line} has ${what})`);
}

export function countLineBreaks(text: string): number {
  let count = 0;
  for (const end of ["\n", "\r"]) for (let at = text.indexOf(end); at >= 0; at = text.indexOf(end, at + 1)) count++;
  return count;
}

function checkedEncodingOf(head: Uint8Array, declared?: Encoding): Encoding {
  if (isUtf32(head)) throw new TypeError("it is in UTF-32: save it as UTF-8");
  return encodingOf(head, declared);
}

/** Detects the encoding from the byte-order mark. Defaults to `declared`. */
export function encodingOf([a, b, c]: Uint8Array, declared: Encoding = "utf-8"): Encoding {
  if (a === 0xef && b === 0xbb && c === 0xbf) return "utf-8";
  return a === 0xff && b === 0xfe ? "utf-16le" : a === 0xfe && b === 0xff ? "utf-16be" : declared;
}

/** Detects a UTF-32 byte-order mark. Check it before UTF-16, because the UTF-32LE mark starts with the UTF-16LE one. */
function isUtf32([a, b, c, d]: Uint8Array): boolean {
  return (a === 0xff && b === 0xfe && c === 0 && d === 0) || (a === 0 && b === 0 && c === 0xfe && d === 0xff);
}
