import type { Layout } from "../format.ts";
import type { Cursor } from "../read/cursor.ts";

/** Limits the bytes copied from a table to the table's size. In a damaged one, entries could overlap without limit. */
export class CopyBudget {
  #bytes: number;

  constructor({ entries, buffers }: Layout) {
    this.#bytes = [...entries[2], ...(buffers?.[2] ?? [])].reduce((sum, { length }) => sum + length, 0);
  }

  /** @throws DecodeError at the cursor's position */
  spend(bytes: number, cursor: Cursor): void {
    this.#bytes -= bytes;
    if (this.#bytes < 0) cursor.fail("its entries overlap");
  }
}
