import type { ObjectRef } from "../../object/ref.ts";
import { type GatedStore } from "../../store/access.ts";
import type { TaskCall } from "../protocol/task-call.ts";
import { type OwnedCall, PackedCalls, type PackedSummary } from "./packed-calls.ts";

/** One client's rows in `PackedCalls`, in order. Those before `head` have been taken. */
interface Rows {
  rows: number[];
  head: number;
}

/** The calls that wait in front of the state machine, in compact form, because their clients have long queues. */
export class Backlog {
  readonly #packed: PackedCalls;
  readonly #lists = new Map<number, Rows>();

  constructor(store: GatedStore) {
    this.#packed = new PackedCalls(store);
  }

  get size(): number {
    return this.#packed.count;
  }

  /** The clients that may have calls here. */
  owners(): Iterable<number> {
    return this.#lists.keys();
  }

  hasOwner(owner: number): boolean {
    return this.#lists.has(owner);
  }

  /** Returns false if the call cannot be packed. */
  add(call: TaskCall, owner: number): boolean {
    const row = this.#packed.add(call, owner);
    if (row === undefined) return false;
    (this.#lists.get(owner) ?? this.#lists.getOrInsert(owner, { rows: [], head: 0 })).rows.push(row);
    return true;
  }

  /** Removes and returns a client's oldest call. */
  shift(owner: number): OwnedCall | undefined {
    const list = this.#lists.get(owner);
    if (list === undefined) return undefined;
    let found: OwnedCall | undefined;
    while (found === undefined && list.head < list.rows.length) found = this.#packed.take(list.rows[list.head++]!);
    if (list.head === list.rows.length) {
      this.#lists.delete(owner);
    } else if (list.head * 2 >= list.rows.length) {
      list.rows = list.rows.slice(list.head);
      list.head = 0;
    }
    return found;
  }

  /** A client's calls, oldest first. The backlog must not change during the iteration. */
  *summariesOf(owner: number): Generator<PackedSummary> {
    const { rows, head } = this.#lists.get(owner)!;
    for (let at = head; at < rows.length; at++) {
      const summary = this.#packed.summaryOf(rows[at]!);
      if (summary !== undefined) yield summary;
    }
  }

  has(result: ObjectRef): boolean {
    return this.#packed.has(result);
  }

  /** Removes and returns the call with this result, if any. */
  take(result: ObjectRef): OwnedCall | undefined {
    return this.#packed.takeBy(result);
  }

  /** Removes and returns the first call that may free store space, if any. */
  takeConsumer(): OwnedCall | undefined {
    for (const { rows, head } of this.#lists.values())
      for (let at = head; at < rows.length; at++)
        if (this.#packed.consumes(rows[at]!)) return this.#packed.remove(rows[at]!);
    return undefined;
  }
}
