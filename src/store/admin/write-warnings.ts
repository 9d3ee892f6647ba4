import { StrayRow } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import { nameOfBytes } from "../name.ts";

/** A loop that edits each of its inputs in place would otherwise flood the log. */
const MAX_WARNINGS = 64;

function warn(text: string): void {
  process.emitWarning(text, "PlasmidWarning");
}

/** Warns when this process has written to an object through a view. */
export class WriteWarnings {
  readonly #segment: Segment;
  readonly #privatized: Uint32Array;
  #seen = 0;
  #count = 0;

  constructor(segment: Segment) {
    this.#segment = segment;
    this.#privatized = segment.privatized;
  }

  /** Emits the pending warnings, one per object. Costs one comparison if there are none. */
  flush(emit = warn): void {
    if (this.#privatized[0] !== this.#seen) this.flushAll(emit);
  }

  /** Like `flush`, but ignores the write counter, which another thread may increment before it records its write. */
  flushAll(emit = warn): void {
    const { core, at } = this.#segment;
    // Read the count first, so that the next call picks up any warning that arrives in between.
    this.#seen = this.#privatized[0]!;
    const row = new Uint32Array(StrayRow.size / 4);
    while (core.plasmid_next_write_fault(at, row) === 1) {
      if (++this.#count > MAX_WARNINGS) continue;
      emit(this.#message(row) + (this.#count === MAX_WARNINGS ? ". Further writes are not reported" : ""));
    }
  }

  #message(row: Uint32Array): string {
    const store = `of the store ${JSON.stringify(this.#segment.name)}`;
    const more = row[StrayRow.more >> 2]!;
    if (more !== 0) {
      return (
        `${more} more ${more === 1 ? "object" : "objects"} ${store} were written to through views, too many to list: ` +
        "see the previous warning"
      );
    }
    const name = nameOfBytes(new Uint8Array(row.buffer, StrayRow.name, row[StrayRow.nameBytes >> 2]!));
    const id = Array.from(row.subarray(0, 4), word => word.toString(16).padStart(8, "0")).join("");
    const object = name === "" ? id : `${JSON.stringify(name)} (${id})`;
    return (
      `the object ${object} ${store} was written to through a view. A sealed object ` +
      "never changes: this process now has private pages there, and no other process sees the write. Make a copy with " +
      ".slice() and write to that"
    );
  }
}
