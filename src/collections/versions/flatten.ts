import { OpaqueName } from "../../codec/classes/opaque.ts";
import type { Composite } from "../../codec/extension.ts";
import { InertDecoder } from "../../codec/inert-decoder.ts";
import { EXT_REDUCED } from "../../codec/wire/constants.ts";
import { EncodeError } from "../../codec/wire/errors.ts";
import { Substitute } from "../../codec/wire/parts.ts";
import { type Layered, type Layout, MAX_TABLES, MODULE } from "../format.ts";
import { type CollectionName, Entries } from "../read/entries.ts";
import type { Stack } from "../read/stack.ts";
import { plainLayout } from "./stored.ts";

/** An `InertDecoder` that passes the layout of each collection in a message through `convert`. */
abstract class LayoutDecoder extends InertDecoder {
  protected abstract convert(layout: Layout, name: string): Layout;

  override create(type: Composite, fields: readonly unknown[], slot: number, at: number): object {
    const [build, args] = fields;
    if (type.code === EXT_REDUCED && build instanceof OpaqueName && build.module === MODULE && Array.isArray(args)) {
      args[0] = this.convert(args[0], build.name);
    }
    return super.create(type, fields, slot, at);
  }
}

/** Merges the parts of each collection in a stored message into one table. */
export class FlatteningDecoder extends LayoutDecoder {
  /** The highest version among the resulting layouts. */
  version = 1;

  protected override convert(stored: Layout, name: string): Layout {
    const layout = plainLayout(new Entries(name as CollectionName, stored, undefined));
    this.version = Math.max(this.version, layout.version);
    return layout;
  }
}

/** Lists the collections of a stored message that consist of several tables or of parts. */
export class VersionsDecoder extends LayoutDecoder {
  /** `replace` sets the tables that the decoded value has for the collection. */
  readonly versions: { readonly stack: Stack; replace(parts: readonly object[]): void }[] = [];

  protected override convert(stored: Layout, name: string): Layout {
    if (!("parts" in stored)) return stored;
    const { stack } = new Entries(name as CollectionName, stored, undefined);
    const result = { version: stored.version };
    this.versions.push({ stack, replace: parts => Object.assign(result, { parts }) });
    return result as Layout;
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
