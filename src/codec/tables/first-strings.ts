import type { StringTable } from "./string-table.ts";

const MAX_COUNT = 16;
/** A string is written before it is known to be new, which must not waste much. */
const MAX_LENGTH = 1024;

/**
 * The first strings that a message looks up, for as long as their written bytes show that they differ. That spares a
 * record the `StringTable`, which is slow for decoded strings: reading a character of a slice copies it.
 */
export class FirstStrings {
  private count = 0;
  private readonly hashes = new Int32Array(MAX_COUNT);
  private readonly strings: string[] = new Array(MAX_COUNT).fill("");
  /** For each string, how many precede it in the message. */
  private readonly positions = new Uint32Array(MAX_COUNT);

  accepts(text: string): boolean {
    return this.count < MAX_COUNT && text.length <= MAX_LENGTH;
  }

  /** Adds a string that takes at least four bytes, from `p` to `end`. Returns false instead if it may be a repeat. */
  add(text: string, position: number, view: DataView, p: number, end: number): boolean {
    const { count, hashes } = this;
    const middle = view.getInt32(p + ((end - p - 4) >> 1), true);
    const hash = Math.imul(middle, 0x9e3779b1) ^ view.getInt32(end - 4, true) ^ (end - p);
    for (let i = 0; i < count; i++) if (hashes[i] === hash) return false;
    hashes[count] = hash;
    this.strings[count] = text;
    this.positions[count] = position;
    this.count++;
    return true;
  }

  copyTo(table: StringTable): void {
    for (let i = 0; i < this.count; i++) table.add(this.strings[i]!, this.positions[i]!);
  }

  /** Releases the strings. */
  clear(): void {
    while (this.count > 0) this.strings[--this.count] = "";
  }
}
