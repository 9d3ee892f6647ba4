import { Kept, ObjectState } from "../../native/code.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { newCursor, type RemoteRef, RemoteRows } from "../remote/remote-refs.ts";

/** Rows per native call, which holds the lock. */
const ROWS = 256;

const FREED = ObjectState.indexOf("freed");

/** "kept": something on this node retains it. "cached": it is only an evictable copy. */
export type RemoteUse = "kept" | "cached" | "freed";

/** The current content of a slot that may have changed. This object and its `remote` are reused for the next slot. */
export interface SlotChange {
  slot: number;
  /** Undefined unless the slot holds an object of another node. */
  use: RemoteUse | undefined;
  /** Meaningful only if `use` is set. */
  readonly remote: RemoteRef;
  /** The object, if it is pinned for other nodes. */
  pinned: ObjectRef | undefined;
}

/** Reads which slots have changed in ways that concern other nodes. A new server gets all slots once. */
export class SlotChanges {
  readonly #segment: Segment;
  readonly #rows = new RemoteRows(ROWS);
  readonly #cursor = new Uint32Array(2);
  #counter = -1;

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** Reports all changes that happened before the call, and yields between batches. @throws LockTimeoutError */
  *read(report: (change: SlotChange) => void): Generator<void, void> {
    const { core, at } = this.#segment;
    const counter = this.#segment.check(core.plasmid_remote_changes(at));
    if (counter === this.#counter) return;
    // Finish a pass that an error has interrupted. The core has already forgotten that its current slots changed.
    if (this.#isInPass) yield* this.#pass(report);
    yield* this.#pass(report);
    this.#counter = counter;
  }

  get #isInPass(): boolean {
    return this.#cursor.some(word => word !== 0);
  }

  *#pass(report: (change: SlotChange) => void): Generator<void, void> {
    const { core, at } = this.#segment;
    const rows = this.#rows;
    const change: SlotChange = { slot: 0, use: undefined, remote: newCursor(), pinned: undefined };
    for (;;) {
      const count = this.#segment.check(core.plasmid_changes(at, this.#cursor, rows.words, ROWS));
      for (let i = 0; i < count; i++) {
        const kept = rows.field(i, "kept");
        const isRemote = rows.isRemote(i);
        if (isRemote) rows.remote(i, change.remote);
        const use = rows.field(i, "state") === FREED ? "freed" : kept & Kept.LOCALLY ? "kept" : "cached";
        change.slot = rows.field(i, "ref");
        change.use = isRemote ? use : undefined;
        change.pinned = kept & Kept.FOR_PEERS ? rows.ref(i) : undefined;
        report(change);
      }
      if (!this.#isInPass) return;
      yield;
    }
  }
}
