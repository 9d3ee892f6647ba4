/** Hash functions. Processes must agree on them, so docs/internals/format.md has their vectors. Strings are UTF-8. */

export type Hashable = string | Uint8Array;

export interface Hasher {
  update(data: Hashable): Hasher;
  digest(encoding: "hex" | "base64url"): string;
}

export const xxHash32: (data: Hashable, seed?: number) => number = Bun.hash.xxHash32;

export const xxHash64: (data: Hashable, seed?: bigint) => bigint = Bun.hash.xxHash64;

export const wyhash: (data: Hashable) => bigint = Bun.hash.wyhash;

export const crc32: (data: Hashable) => number = Bun.hash.crc32;

/** Returns the digest in hexadecimal. */
export function sha256(data: Hashable): string {
  return Bun.SHA256.hash(data, "hex");
}

export function sha256Hasher(): Hasher {
  return new Bun.CryptoHasher("sha256");
}
