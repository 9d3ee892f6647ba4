import { xxHash32 } from "../../runtime/values/hash.ts";
import { check, viewOf } from "./flatbuffers.ts";

// A decoder for the LZ4 frame format: https://github.com/lz4/lz4/blob/dev/doc/lz4_Frame_format.md

const FRAME_MAGIC = 0x184d2204;
const SKIPPABLE_MAGIC = 0x184d2a50;
const Flag = { DICTIONARY: 1, CONTENT_CHECKSUM: 4, CONTENT_SIZE: 8, BLOCK_CHECKSUM: 16 } as const;
const UNCOMPRESSED_BLOCK = 2 ** 31;
const MIN_MATCH = 4;

/** LZ4's maximum compression ratio. */
const MAX_RATIO = 255;

/** Below this many bytes, copying in a loop is faster than a native call. */
const SHORT_COPY = 48;

/** Decompresses frames whose content has exactly `length` bytes. @throws RangeError if they are damaged */
export function decompressLz4(input: Uint8Array, length: number): Uint8Array {
  check(length <= input.length * MAX_RATIO);
  const view = viewOf(input);
  const output = new Uint8Array(length);
  let at = 0;
  let written = 0;
  const word = () => {
    at += 4;
    return view.getUint32(at - 4, true);
  };
  while (at < input.length) {
    const magic = word();
    if ((magic & ~15) === SKIPPABLE_MAGIC) {
      const skipped = word();
      at += skipped;
      continue;
    }
    const flags = view.getUint8(at);
    check(magic === FRAME_MAGIC && flags >> 6 === 1 && !(flags & Flag.DICTIONARY));
    at += flags & Flag.CONTENT_SIZE ? 11 : 3;
    const start = written;
    for (let size = word(); size !== 0; size = word()) {
      const block = input.subarray(at, at + (size % UNCOMPRESSED_BLOCK));
      at += size % UNCOMPRESSED_BLOCK;
      if (flags & Flag.BLOCK_CHECKSUM) check(word() === xxHash32(block));
      if (size < UNCOMPRESSED_BLOCK) written = decodeBlock(block, output, written, start);
      else {
        output.set(block, written);
        written += block.length;
      }
    }
    if (flags & Flag.CONTENT_CHECKSUM) check(word() === xxHash32(output.subarray(start, written)));
  }
  check(written === length);
  return output;
}

/** Decodes a block into `output` at offset `to`, and returns the end offset. Matches may reach back to `frameStart`. */
function decodeBlock(block: Uint8Array, output: Uint8Array, to: number, frameStart: number): number {
  let at = 0;
  const lengthOf = (nibble: number) => {
    let length = nibble;
    for (let hasMore = nibble === 15; hasMore; hasMore = block[at++] === 255) length += block[at] ?? 0;
    return length;
  };
  while (at < block.length) {
    const token = block[at++]!;
    const literals = lengthOf(token >> 4);
    check(at + literals <= block.length && to + literals <= output.length);
    if (literals < SHORT_COPY) for (let i = 0; i < literals; i++) output[to + i] = block[at + i]!;
    else output.set(block.subarray(at, at + literals), to);
    at += literals;
    to += literals;
    if (at === block.length) break;
    const from = to - (block[at]! | (block[at + 1]! << 8));
    at += 2;
    const end = to + lengthOf(token & 15) + MIN_MATCH;
    check(at <= block.length && from >= frameStart && from < to && end <= output.length);
    if (end - to < SHORT_COPY) for (let i = from; to < end;) output[to++] = output[i++]!;
    // A match may overlap its own output, repeating a pattern. Each pass copies all bytes since `from`, doubling them.
    else for (; to < end; to += to - from) output.copyWithin(to, from, Math.min(to, from + end - to));
    to = end;
  }
  return to;
}
