import type { Layout } from "../format.ts";
import { type CollectionName, Entries } from "../read/entries.ts";
import { LayoutDecoder, toVersion1 } from "../version-1.ts";
import { plainLayout } from "./stored.ts";

/** Merges the parts of each collection in a stored message into one table. The result is the same on every machine. */
export class FlatteningDecoder extends LayoutDecoder {
  /** The highest version among the resulting layouts. */
  version = 1;
  readonly #needsVersion1: boolean;

  constructor(needsVersion1: boolean) {
    super();
    this.#needsVersion1 = needsVersion1;
  }

  protected override convert(stored: Layout, name: string): Layout {
    const plain = plainLayout(new Entries(name as CollectionName, stored, undefined));
    const layout = this.#needsVersion1 ? toVersion1(plain) : plain;
    this.version = Math.max(this.version, layout.version);
    return layout;
  }
}
