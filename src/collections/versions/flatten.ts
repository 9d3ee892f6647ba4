import { EncodeError } from "../../codec/wire/errors.ts";
import { Substitute } from "../../codec/wire/parts.ts";
import { type Layered, type Layout, MAX_TABLES } from "../format.ts";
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

/** Applies each `Substitute` among the parts of the collections in a message. */
export class SubstitutingDecoder extends LayoutDecoder {
  protected override convert(stored: Layout): Layout {
    if (!("parts" in stored)) return stored;
    const old = (stored as unknown as Layered).parts as readonly object[];
    const parts = old.flatMap(part => (part instanceof Substitute ? part.values : part));
    if (parts.length > MAX_TABLES)
      throw new EncodeError("the store is too fragmented for the collection; resize it", "$");
    return Object.assign(stored, ...old.map(part => part instanceof Substitute && part.properties), { parts });
  }
}
