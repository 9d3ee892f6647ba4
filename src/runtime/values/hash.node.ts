import type { Hashable, Hasher } from "./hash.ts";

const utf8 = new TextEncoder();
const scratch = new Uint8Array(1024);
const scratchView = new DataView(scratch.buffer);

/** The byte length of the data last passed to `viewOf`. The view that it returned may be longer. */
let length = 0;

/** Short strings are hashed on every cache call, so they share one buffer. */
function viewOf(data: Hashable): DataView {
  if (typeof data === "string" && 3 * data.length <= scratch.length) {
    length = utf8.encodeInto(data, scratch).written;
    return scratchView;
  }
  const bytes = typeof data === "string" ? utf8.encode(data) : data;
  length = bytes.length;
  return new DataView(bytes.buffer, bytes.byteOffset, length);
}

const { imul } = Math;
const [A1, A2, A3, A4, A5] = [0x9e3779b1, 0x85ebca77, 0xc2b2ae3d, 0x27d4eb2f, 0x165667b1] as const;

const rotate32 = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits));
const round32 = (sum: number, word: number): number => imul(rotate32(sum + imul(word, A2), 13), A1);

export function xxHash32(data: Hashable, seed = 0): number {
  const view = viewOf(data);
  let at = 0;
  let hash = seed + A5;
  if (length >= 16) {
    let [a, b, c, d] = [seed + A1 + A2, seed + A2, seed, seed - A1];
    for (; at + 16 <= length; at += 16) {
      a = round32(a, view.getInt32(at, true));
      b = round32(b, view.getInt32(at + 4, true));
      c = round32(c, view.getInt32(at + 8, true));
      d = round32(d, view.getInt32(at + 12, true));
    }
    hash = rotate32(a, 1) + rotate32(b, 7) + rotate32(c, 12) + rotate32(d, 18);
  }
  hash += length;
  for (; at + 4 <= length; at += 4) hash = imul(rotate32(hash + imul(view.getInt32(at, true), A3), 17), A4);
  for (; at < length; at++) hash = imul(rotate32(hash + imul(view.getUint8(at), A5), 11), A1);
  hash = imul(hash ^ (hash >>> 15), A2);
  hash = imul(hash ^ (hash >>> 13), A3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

const B1 = 0x9e3779b185ebca87n;
const B2 = 0xc2b2ae3d27d4eb4fn;
const B3 = 0x165667b19e3779f9n;
const B4 = 0x85ebca77c2b2ae63n;
const B5 = 0x27d4eb2f165667c5n;

const low64 = (value: bigint): bigint => BigInt.asUintN(64, value);
const rotate64 = (word: bigint, bits: bigint): bigint => low64(word << bits) | (low64(word) >> (64n - bits));
const round64 = (sum: bigint, word: bigint): bigint => low64(rotate64(sum + word * B2, 31n) * B1);

export function xxHash64(data: Hashable, seed = 0n): bigint {
  const view = viewOf(data);
  let at = 0;
  let hash = seed + B5;
  if (length >= 32) {
    let sums = [seed + B1 + B2, seed + B2, seed, seed - B1];
    for (; at + 32 <= length; at += 32) sums = sums.map((sum, i) => round64(sum, view.getBigUint64(at + 8 * i, true)));
    hash = [1n, 7n, 12n, 18n].reduce((total, bits, i) => total + rotate64(sums[i]!, bits), 0n);
    for (const sum of sums) hash = low64((hash ^ round64(0n, sum)) * B1 + B4);
  }
  hash += BigInt(length);
  for (; at + 8 <= length; at += 8) hash = rotate64(hash ^ round64(0n, view.getBigUint64(at, true)), 27n) * B1 + B4;
  for (; at + 4 <= length; at += 4) hash = rotate64(hash ^ (BigInt(view.getUint32(at, true)) * B1), 23n) * B2 + B3;
  for (; at < length; at++) hash = rotate64(hash ^ (BigInt(view.getUint8(at)) * B5), 11n) * B1;
  hash = low64(hash);
  hash = low64((hash ^ (hash >> 33n)) * B2);
  hash = low64((hash ^ (hash >> 29n)) * B3);
  return hash ^ (hash >> 32n);
}

const SECRET = [0xa0761d6478bd642fn, 0xe7037ed1a0b428dbn, 0x8ebc6af09c88c6e3n, 0x589965cc75374cc3n] as const;

const mix = (a: bigint, b: bigint): bigint => low64(a * b) ^ ((a * b) >> 64n);

export function wyhash(data: Hashable): bigint {
  const view = viewOf(data);
  const word = (at: number): bigint => view.getBigUint64(at, true);
  const halves = (high: number, low: number): bigint =>
    (BigInt(view.getUint32(high, true)) << 32n) | BigInt(view.getUint32(low, true));
  let [seed, first, last] = [mix(SECRET[0], SECRET[1]), 0n, 0n];
  if (length > 16) {
    let at = 0;
    let seeds = [seed, seed, seed];
    for (; at + 48 < length; at += 48)
      seeds = seeds.map((each, i) => mix(word(at + 16 * i) ^ SECRET[i + 1]!, word(at + 16 * i + 8) ^ each));
    seed = seeds.reduce((all, each) => all ^ each);
    for (; at + 16 < length; at += 16) seed = mix(word(at) ^ SECRET[1], word(at + 8) ^ seed);
    [first, last] = [word(length - 16), word(length - 8)];
  } else if (length >= 4) {
    const step = (length >> 3) << 2;
    [first, last] = [halves(0, step), halves(length - 4, length - 4 - step)];
  } else if (length > 0) {
    first = BigInt((view.getUint8(0) << 16) | (view.getUint8(length >> 1) << 8) | view.getUint8(length - 1));
  }
  const product = (first ^ SECRET[1]) * (last ^ seed);
  return mix(low64(product) ^ SECRET[0] ^ BigInt(length), (product >> 64n) ^ SECRET[1]);
}

export function crc32(data: Hashable): number {
  return process.getBuiltinModule("node:zlib").crc32(data);
}

export function sha256(data: Hashable): string {
  return process.getBuiltinModule("node:crypto").hash("sha256", data);
}

export function sha256Hasher(): Hasher {
  return process.getBuiltinModule("node:crypto").createHash("sha256");
}
