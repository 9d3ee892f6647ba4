import { zstdDecompressSync } from "node:zlib";
import { attempt } from "../../base/attempt.ts";
import { check, type FlatTable, unsupported, viewOf } from "./flatbuffers.ts";
import { decompressLz4 } from "./lz4.ts";

/** A buffer of a compressed batch begins with its uncompressed length. */
const PREFIX_BYTES = 8;

/** The declared length that marks a buffer as stored uncompressed. */
const UNCOMPRESSED = -1n;

type Codec = (input: Uint8Array, length: number) => Uint8Array;

function decompressZstd(input: Uint8Array, length: number): Uint8Array {
  // Unlike Bun.zstdDecompressSync, node:zlib can limit the output size.
  const output = attempt(() => zstdDecompressSync(input, { maxOutputLength: length }));
  check(output?.length === length);
  // A small result is a view of a larger buffer. Copy it, so that the whole buffer does not end up in the store.
  return output.buffer.byteLength === length ? new Uint8Array(output.buffer) : new Uint8Array(output);
}

/** Returns the decompressor that a batch's `BodyCompression` metadata selects. @throws InvalidArgumentError */
export function codecOf(compression: FlatTable): Codec {
  const codec = [decompressLz4, decompressZstd][compression.number(0, 1)];
  if (codec !== undefined && compression.number(1, 1) === 0) return codec;
  throw unsupported("the compression of the Arrow data", "Write it with LZ4, with Zstandard or uncompressed.");
}

/** Returns the uncompressed length that a compressed buffer declares in its prefix. @throws RangeError */
export function declaredLength(buffer: Uint8Array): number {
  if (buffer.length === 0) return 0;
  const length = viewOf(buffer).getBigInt64(0, true);
  check(length >= UNCOMPRESSED);
  return length === UNCOMPRESSED ? buffer.length - PREFIX_BYTES : Number(length);
}

/** Decompresses one buffer of a batch, allocating no more than the length it declares. @throws RangeError */
export function decompress(codec: Codec, buffer: Uint8Array): Uint8Array {
  const length = declaredLength(buffer);
  if (length === 0) return new Uint8Array(0);
  const content = buffer.subarray(PREFIX_BYTES);
  return viewOf(buffer).getBigInt64(0, true) === UNCOMPRESSED ? content : codec(content, length);
}
