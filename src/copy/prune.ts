// Removes the deleted and replaced entries from the collections of a stored message; see `collections/versions/live.ts`.

import { Encoder } from "../codec/index.ts";
import { enclose } from "../codec/wire/envelope.ts";
import type { Layout } from "../collections/format.ts";
import type { Kept } from "../collections/versions/live.ts";
import type { EncodedValue } from "../object/item.ts";
import { BUFFER_THRESHOLD } from "../object/object-encoder.ts";
import { idText, type ObjectRef } from "../object/ref.ts";
import type { Store } from "../store/store.ts";
import { decodeWithStandIns, type Flattened, type StandIn, standInFor, toFlattened } from "./flatten.ts";
import { withParts } from "./stored-parts.ts";

/** The part that a pruned version has in place of its base. */
export interface Base {
  /** The original part, or its first slice. */
  readonly ref: ObjectRef;
  readonly kept: Kept;
  /** Set if it differs from the original. The caller removes it once it is copied. */
  message: Flattened | undefined;
}

export interface Pruned {
  readonly message: Flattened;
  /** The message's parts, by their indexes among its references. */
  readonly bases: ReadonlyMap<number, Base>;
}

/** Prunes the messages of one copy of a store. `store` must have been opened with `openMessages`. */
export class Pruner {
  readonly #store: Store;
  readonly #pause: () => Promise<void> | undefined;
  /** By the ids of the original parts. */
  readonly #shared = new Map<string, Base>();

  /** `pause` is called between the steps of long work. */
  constructor(store: Store, pause: () => Promise<void> | undefined) {
    this.#store = store;
    this.#pause = pause;
  }

  /**
   * Returns undefined if the message has no versions. Set `isShared` if other objects may have one of its parts.
   *
   * @throws (rejects) as `flattenMessage`
   */
  prune(message: EncodedValue, isShared: boolean): Promise<Pruned | undefined> {
    const { VersionsDecoder } =
      require("../collections/versions/flatten.ts") as typeof import("../collections/versions/flatten.ts");
    const { baseOf, liveBase, liveLayer } =
      require("../collections/versions/live.ts") as typeof import("../collections/versions/live.ts");
    return withParts(this.#store, message, async parts => {
      const decoder = new VersionsDecoder();
      const { value, partRefs } = decodeWithStandIns(decoder, message, parts);
      if (decoder.versions.length === 0) return undefined;
      const known = isShared ? this.#shared : new Map<string, Base>();
      const standIns = new Map<Base, StandIn>();
      for (const { stack, replace } of decoder.versions) {
        const refs = baseOf(stack).tables.map(({ layout }) => partRefs.get(layout));
        const id = refs.includes(undefined) ? undefined : refs.map(ref => idText(ref!)).join();
        let base = id === undefined ? undefined : known.get(id);
        let first: object;
        let kept = base?.kept;
        if (base === undefined) {
          const live = await this.#run(liveBase(stack));
          [first, kept] = [live.layout, live.kept];
          if (id !== undefined) {
            base = { ref: refs[0]!, kept, message: kept && partOf(live.layout) };
            known.set(id, base);
          }
        }
        if (base !== undefined) first = standIns.getOrInsert(base, standInFor(base.ref));
        const layer = await this.#run(liveLayer(stack, kept));
        replace(layer === undefined ? [first!] : [first!, layer]);
      }
      const encoder = newEncoder();
      const inband = encoder.encode(value);
      const bases = new Map(standIns.entries().map(([base, standIn]) => [encoder.references.indexOf(standIn), base]));
      return { message: toFlattened(enclose(inband, [...bases.keys()]), encoder, message), bases };
    });
  }

  async #run<T>(steps: Generator<void, T>): Promise<T> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done) return step.value;
      await this.#pause();
    }
  }
}

function newEncoder(): Encoder {
  return new Encoder({ bufferThreshold: BUFFER_THRESHOLD, acceptReferences: true });
}

function partOf(layout: Layout): Flattened {
  const encoder = newEncoder();
  return toFlattened(enclose(encoder.encode(layout), [], true), encoder);
}
