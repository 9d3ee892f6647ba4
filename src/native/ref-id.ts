import { Ref } from "./layout.ts";

/** Identifies an object in a store: the C struct `plasmid_ref`. Every `ObjectRef` is one. */
export interface RefId {
  /** The object's slot in the table. Only a hint. */
  readonly slot: number;
  /** The words of the id, as signed numbers. */
  readonly a: number;
  readonly b: number;
  readonly c: number;
  readonly d: number;
}

/** The part of an exported string that identifies one pin: its slot, and two words of its id. */
export type PinName = readonly [slot: number, first: number, second: number];

export const NO_PIN: PinName = [0, 0, 0];

/** The length of a ref that is packed into 32-bit words: the slot, then the id. */
export const REF_WORDS = Ref.size / 4;

/** Packs a ref into `words`, from index `at`. `refAt` reads it back. */
export function writeRef(words: Int32Array | Uint32Array | number[], at: number, ref: RefId): void {
  words[at] = ref.slot;
  words[at + 1] = ref.a;
  words[at + 2] = ref.b;
  words[at + 3] = ref.c;
  words[at + 4] = ref.d;
}

/** Packs refs into an array of `plasmid_ref`. */
export function packRefs(refs: readonly RefId[]): Int32Array {
  const words = new Int32Array(refs.length * REF_WORDS);
  for (let i = 0; i < refs.length; i++) writeRef(words, i * REF_WORDS, refs[i]!);
  return words;
}

/** Whether the ref that is packed at `at` is to the same object as `ref`. */
export function isRefAt(words: Int32Array, at: number, ref: RefId): boolean {
  return words[at + 1] === ref.a && words[at + 2] === ref.b && words[at + 3] === ref.c && words[at + 4] === ref.d;
}
