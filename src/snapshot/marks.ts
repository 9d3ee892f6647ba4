// What a store remembers about the files that were loaded into it. docs/internals/format.md has the layouts.

import { basename } from "node:path";
import { type SharedStructure, StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { PermitQueue } from "../sync/permit-queue.ts";
import { JOURNAL_BYTES, type Journal } from "../transfer/structures.ts";

export const LoadState = {
  NONE: 0,
  /** A load is running, or it failed and left the store incomplete. */
  BEGUN: 1,
  DONE: 2,
  /** The file is damaged, so a save may replace it. */
  REFUSED: 3,
} as const;

export type LoadState = (typeof LoadState)[keyof typeof LoadState];

/** Indexes of 32-bit words. Word 0 is the structure's format version. */
const STATE = 1;
const COMPLETED = 2;
const JOURNAL_OFFSET = 16;

const LOCK_NAME = "plasmid load";
const SHOWN_CHARACTERS = 64;

/** The state of a load, in shared memory. */
export class Mark implements Disposable {
  readonly #store: Store;
  readonly #name: string;
  readonly #structure: SharedStructure;
  readonly #words: Uint32Array;
  readonly #isTemporary: boolean;

  private constructor(store: Store, name: string, isTemporary = false) {
    const layout = { bytes: JOURNAL_OFFSET + JOURNAL_BYTES, isPersistent: !isTemporary, isPassive: true };
    this.#store = store;
    this.#name = name;
    this.#structure = store.internals.structures.open(StructureKind.snapshot, name, layout)!;
    this.#words = new Uint32Array(this.#structure.buffer);
    this.#isTemporary = isTemporary;
  }

  /** Whatever the file at this canonical path contains now or later. @throws StoreFullError */
  static ofPath(store: Store, path: string): Mark {
    return new Mark(store, nameOf(path));
  }

  /** Processes in different containers may know one file by different paths. @throws StoreFullError */
  static ofContents(store: Store, digest: string): Mark {
    return new Mark(store, digest);
  }

  /** For a load that nobody will take over. @throws StoreFullError */
  static temporary(store: Store): Mark {
    return new Mark(store, crypto.randomUUID(), true);
  }

  get state(): LoadState {
    return Atomics.load(this.#words, STATE) as LoadState;
  }

  set state(state: LoadState) {
    Atomics.store(this.#words, STATE, state);
  }

  /** The number of records that need not be loaded again. */
  get completed(): number {
    return Atomics.load(this.#words, COMPLETED);
  }

  set completed(records: number) {
    Atomics.store(this.#words, COMPLETED, records);
  }

  get journal(): Journal {
    return { structure: this.#structure, offset: JOURNAL_OFFSET };
  }

  [Symbol.dispose](): void {
    const { structures, segment } = this.#store.internals;
    segment.detachAndRelease(this.#structure.buffer);
    if (this.#isTemporary && !this.#store.closed) structures.destroy(StructureKind.snapshot, this.#name, () => {});
  }
}

/** Like `Mark.ofPath(…).state`, but creates nothing, so it works in a full store. */
export function stateOf(store: Store, path: string): LoadState {
  const { structures, segment } = store.internals;
  const structure = structures.open(StructureKind.snapshot, nameOf(path), {
    bytes: 0,
    isPersistent: true,
    isPassive: true,
  });
  if (structure === undefined) return LoadState.NONE;
  const state = Atomics.load(new Uint32Array(structure.buffer), STATE) as LoadState;
  segment.detachAndRelease(structure.buffer);
  return state;
}

function nameOf(path: string): string {
  return `${basename(path).slice(0, SHOWN_CHARACTERS).toWellFormed()} ${Bun.hash.xxHash64(path).toString(16)}`;
}

/** Waits until no other load of this store runs. A `Lock` would take a `save` from within a load for a deadlock. */
export async function takeTurn(store: Store, signal: AbortSignal | undefined): Promise<Disposable> {
  const queue = PermitQueue.of(store, StructureKind.lock, LOCK_NAME);
  const request = { low: 0, high: 0, permits: 1, limit: 1 };
  const claim = queue.tryTake(request) ?? (await queue.take(request, { signal }));
  return { [Symbol.dispose]: () => queue.release(claim) };
}
