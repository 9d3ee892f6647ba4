import type { ObjectRef } from "../../object/ref.ts";

/** Packs a ref's object id into a short string for use as a map key. The ref starts at `words[at]`. */
export function refKey(words: ArrayLike<number>, at = 0): string {
  const [a, b, c, d] = [words[at + 1]!, words[at + 2]!, words[at + 3]!, words[at + 4]!];
  return String.fromCharCode(a & 0xffff, a >>> 16, b & 0xffff, b >>> 16, c & 0xffff, c >>> 16, d & 0xffff, d >>> 16);
}

/** Concatenates the first `size` words of each part into one array. */
export function joinWords(parts: readonly ArrayLike<number>[], size: number): Uint32Array {
  const words = new Uint32Array(parts.length * size);
  let at = 0;
  // A plain loop is faster than calling `set` for such short parts.
  for (const part of parts) for (let i = 0; i < size; i++) words[at++] = part[i]!;
  return words;
}

/** Returns a ref's slot and id. */
export function wordsOfRef({ slot, a, b, c, d }: ObjectRef): Uint32Array {
  return Uint32Array.of(slot, a, b, c, d);
}
