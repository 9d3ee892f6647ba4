import { partitionPoint } from "../arrays/binary-search.ts";
import { attempt } from "../attempt.ts";

/** Node.js's own decoders of legacy encodings differ from the Encoding Standard. Loading this takes 10 ms. */
const library = () => require("@exodus/bytes/encoding.js") as typeof import("@exodus/bytes/encoding.js");

/** A name that `encodingNamed` returns, or "latin1", which TextDecoder would take for Windows-1252. */
type Encoding = string;

interface Decoder {
  readonly encoding: Encoding;
  decode(bytes: Uint8Array, options?: { stream: boolean }): string;
}

const STREAM = { stream: true };
/** No byte-order mark starts with a lower byte, except that of UTF-32BE. */
const MIN_MARK_BYTE = 0xef;

/** The bytes are not valid in the encoding that was assumed. */
export class EncodingError extends TypeError {}

/** Returns the standard name of an encoding such as "cp1252", or undefined if it is unknown. */
export function encodingNamed(label: string): Encoding | undefined {
  return attempt(() => decoderOf(label === "latin1" ? "windows-1252" : label).encoding);
}

/** Returns the encoding of the byte-order mark, or else `declared`. */
export function encodingOf(head: Uint8Array, declared: Encoding = "utf-8"): Encoding {
  return (head[0]! >= MIN_MARK_BYTE && library().getBOMEncoding(head)) || declared;
}

export function decoderOf(encoding: Encoding, options?: { fatal?: boolean; ignoreBOM?: boolean }): Decoder {
  // The library itself calls the runtime for UTF-8, so most commands need not load it.
  if (encoding === "utf-8") return new TextDecoder("utf-8", options);
  if (encoding === "latin1") return { encoding, decode: library().isomorphicDecode };
  return new (library().TextDecoder)(encoding as Bun.Encoding, options);
}

/**
 * Decodes a text file in UTF-8, or in UTF-16 with a byte-order mark. Strips the mark and converts CRLF to LF, so the
 * result does not depend on the editor that saved the file.
 *
 * @throws TypeError with the line, if the bytes are not valid text
 */
export function decodeText(bytes: Uint8Array): string {
  return decodeStrictly(fileDecoder(bytes), bytes).replaceAll("\r\n", "\n");
}

/** Decodes a whole input with a fatal decoder. @throws EncodingError */
export function decodeStrictly(decoder: Decoder, bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch (error) {
    throw error instanceof TypeError ? invalidText(decoder.encoding, 1, "", bytes) : error;
  }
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
  let line = 1;
  /** The text that has not been yielded yet, such as a CR that may start a CRLF. */
  let text = "";
  /** The last bytes that were decoded, among which an invalid character may start. */
  let recent: Uint8Array = new Uint8Array(0);
  const decode = (bytes: Uint8Array, stream: boolean, startsCharacter: boolean): string => {
    const { encoding } = decoder!;
    try {
      return decoder!.decode(bytes, { stream });
    } catch {
      const begun = encoding === "utf-8" ? Buffer.concat([lastSequence(recent), bytes]) : undefined;
      throw invalidText(encoding, line, text, startsCharacter ? bytes : begun);
    } finally {
      recent = Buffer.concat([recent, bytes.subarray(-4)]).subarray(-4);
    }
  };
  for await (const chunk of chunks) {
    let at = 0;
    // Finish the character that the previous chunk may have begun, so that `invalidText` can decode the rest again.
    if (decoder !== undefined)
      for (const { length } = text; text.length === length && at < chunk.length; at++)
        text += decode(chunk.subarray(at, at + 1), true, false);
    decoder ??= fileDecoder(chunk, declared);
    text += decode(chunk.subarray(at), true, true);
    const end = text.endsWith("\r") ? text.length - 1 : text.length;
    const lines = text.slice(0, end).replaceAll("\r\n", "\n");
    text = text.slice(end);
    line += countLineBreaks(lines);
    yield lines;
  }
  yield decoder === undefined ? "" : text + decode(new Uint8Array(0), false, false);
}

/** Returns the multi-byte sequence of UTF-8, complete or not, with which `bytes` end. */
function lastSequence(bytes: Uint8Array): Uint8Array {
  const start = bytes.findLastIndex(byte => byte < 0x80 || byte >= 0xc0);
  return bytes.subarray(bytes[start]! >= 0xc0 ? start : bytes.length);
}

function fileDecoder(head: Uint8Array, declared?: Encoding): Decoder {
  // The mark of UTF-32LE starts with that of UTF-16LE, so its text would be stored with NULs.
  if (/^(?:fffe0000|0000feff)/.test(head.subarray(0, 4).toHex()))
    throw new TypeError("it is in UTF-32: save it as UTF-8");
  return decoderOf(encodingOf(head, declared), { fatal: true });
}

/** Returns the error for the first invalid character of `bytes`. They follow `before`, which starts on `firstLine`. */
function invalidText(
  encoding: Encoding,
  firstLine: number,
  before: string,
  bytes: Uint8Array = new Uint8Array(0),
): EncodingError {
  const textUpTo = (end: number) =>
    attempt(() => decoderOf(encoding, { fatal: true, ignoreBOM: true }).decode(bytes.subarray(0, end), STREAM));
  const valid = textUpTo(partitionPoint(bytes.length, at => textUpTo(at + 1) === undefined)) ?? "";
  const line = firstLine + countLineBreaks((before + valid).replaceAll("\r\n", "\n"));
  const byte = encoding === "utf-8" ? bytes.subarray(Buffer.byteLength(valid)).subarray(0, 1).toHex() : "";
  const what = byte === "" ? "an invalid byte" : `the byte 0x${byte.toUpperCase()}`;
  return new EncodingError(`it is not in ${encoding.toUpperCase()}: save it as UTF-8 (line ${line} has ${what})`);
}

export function countLineBreaks(text: string): number {
  let count = 0;
  for (const end of ["\n", "\r"]) for (let at = text.indexOf(end); at >= 0; at = text.indexOf(end, at + 1)) count++;
  return count;
}
