/**
 * Decodes a text file in UTF-8, or in UTF-16 with a byte-order mark. Strips the mark and converts CRLF to LF, so the
 * result does not depend on the editor that saved the file.
 *
 * @throws TypeError if the bytes are not valid text
 */
export function decodeText(bytes: Uint8Array): string {
  return decoderFor(bytes)(bytes, false).replaceAll("\r\n", "\n");
}

/** Like `decodeText`, for a file that arrives in chunks. The first chunk must contain the whole byte-order mark. */
export async function* decodeTextStream(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let decode: Decode | undefined;
  let held = "";
  for await (const chunk of chunks) {
    decode ??= decoderFor(chunk);
    const text = held + decode(chunk, true);
    // The next chunk may start with the LF of a CRLF.
    held = text.endsWith("\r") ? "\r" : "";
    yield text.slice(0, text.length - held.length).replaceAll("\r\n", "\n");
  }
  yield held + (decode?.(new Uint8Array(0), false) ?? "");
}

type Decode = (bytes: Uint8Array, hasMore: boolean) => string;

function decoderFor(head: Uint8Array): Decode {
  if (isUtf32(head)) throw new TypeError("it is in UTF-32: save it as UTF-8");
  const encoding = encodingOf(head);
  const decoder = new TextDecoder(encoding, { fatal: true });
  return (bytes, stream) => {
    try {
      return decoder.decode(bytes, { stream });
    } catch {
      throw new TypeError(`it is not in ${encoding.toUpperCase()}: save it as UTF-8`);
    }
  };
}

/** Detects the encoding from the byte-order mark. Defaults to UTF-8. */
export function encodingOf([a, b]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  return a === 0xff && b === 0xfe ? "utf-16le" : a === 0xfe && b === 0xff ? "utf-16be" : "utf-8";
}

/** Detects a UTF-32 byte-order mark. Check it before UTF-16, because the UTF-32LE mark starts with the UTF-16LE one. */
function isUtf32([a, b, c, d]: Uint8Array): boolean {
  return (a === 0xff && b === 0xfe && c === 0 && d === 0) || (a === 0 && b === 0 && c === 0xfe && d === 0xff);
}
