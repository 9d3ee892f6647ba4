import { crc32 } from "node:zlib";
import { attempt } from "../../base/attempt.ts";
import type { EncodedValue } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { xxHash32 } from "../../runtime/values/hash.ts";
import { inspectorOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { MAX_REPORTED_NAMES } from "./save-store.ts";

/** How the data that was not loaded compares with what the store has instead. */
export const Loss = { NONE: 0, DIFFERENT: 1, LARGER: 3 } as const;

/** The size and CRC-32 of some messages. */
export interface Digest {
  bytes: number;
  sum: number;
}

/** A republished value has about the same size. A much smaller one suggests that accumulated data is missing. */
export function lossOf(savedBytes: number, bytes: number): number {
  return savedBytes > 1.125 * bytes + 64 ? Loss.LARGER : Loss.DIFFERENT;
}

/** The pinned objects that a load leaves out because their names are taken. */
export class Conflicts {
  readonly names: string[] = [];

  /** @param totals The `Loss`, and the sum of the names' hashes. Shared memory, if another loader may take over. */
  constructor(
    readonly store: Store,
    readonly totals: Uint32Array = new Uint32Array(2),
  ) {}

  /** The saved value consists of `message` and `refs`. Omit both if it is unknown. */
  add(name: string, refs?: readonly ObjectRef[], message?: Digest): void {
    const ref = refsOf(this.store).lookUp(name);
    const [saved, own] = [
      refs && attempt(() => this.#digest(refs, message)),
      ref && attempt(() => this.#digest([ref])),
    ];
    this.totals[1]! += xxHash32(name);
    const isEqual = saved && own && saved.sum === own.sum && saved.bytes === own.bytes;
    const pinned = isEqual ? inspectorOf(this.store).objectInfo(ref!)?.pinned : undefined;
    if (pinned?.permanent || pinned?.byName) return;
    this.totals[0]! |= saved && own ? lossOf(saved.bytes, own.bytes) : Loss.LARGER;
    if (this.names.length < MAX_REPORTED_NAMES) this.names.push(name);
  }

  /** Continues a digest over objects and all that they contain. */
  #digest(refs: readonly ObjectRef[], { bytes, sum }: Digest = { bytes: 0, sum: 0 }): Digest {
    const pending = new Set(refs.filter(ref => ref.slot !== 0).map(String));
    for (const text of pending) {
      this.store.lease(refsOf(this.store).parse(text)).useInternally(message => {
        const { inband, buffers, references } = message as EncodedValue;
        for (const piece of [inband, ...buffers])
          if (piece.length > 0) [bytes, sum] = [bytes + piece.length, crc32(piece, sum)];
        for (const child of references) {
          if (child.slot !== 0) pending.add(String(child));
          child[Symbol.dispose]();
        }
      });
    }
    return { bytes, sum };
  }
}
