import { latin1Slice, SMALL_WINDOW_BYTES } from "../../codec/wire/text.ts";

/** A string that the application retains keeps its window alive, so windows are small, and a value's first one is smaller. */
const MAX_WINDOW_BYTES = 512;

/** Slices a value's ASCII strings from a longer decoded string, the window. That is five times faster than decoding. */
export class AsciiWindow {
  #text = "";
  #start = 0;
  #end = 0;
  /** No window extends beyond this position. */
  #limit = 0;
  #count = 0;

  /** Starts a value that ends at `limit`. Windows are used only if the previous value had several strings. */
  startValue(limit: number): void {
    this.#end = 0;
    this.#limit = this.#count > 1 ? limit : 0;
    this.#count = 0;
  }

  /** Disables windows until the next value. Call it whenever the reader may have moved to another entry. */
  close(): void {
    this.#end = this.#limit = 0;
  }

  read(bytes: Uint8Array, start: number, end: number): string {
    this.#count++;
    if (end > this.#end || start < this.#start) {
      const windowEnd = Math.min(start + (this.#end === 0 ? SMALL_WINDOW_BYTES : MAX_WINDOW_BYTES), this.#limit);
      if (end >= windowEnd) return latin1Slice.call(bytes, start, end);
      this.#text = latin1Slice.call(bytes, start, windowEnd);
      this.#start = start;
      this.#end = windowEnd;
    }
    return this.#text.substring(start - this.#start, end - this.#start);
  }
}
