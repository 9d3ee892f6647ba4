import { Home, Remote } from "../../native/layout.ts";
import type { ObjectRef, Origin } from "../../object/ref.ts";

const WORDS = Remote.size / 4;
const HOME_SLOT = (Remote.home + Home.slot) / 4;

/** An array of `plasmid_remote`, describing remote objects or fetch requests. */
export class RemoteRows {
  readonly words: Uint32Array;

  constructor(count: number) {
    this.words = new Uint32Array(count * WORDS);
  }

  /** Creates a single row for a ref from another node. */
  static of({ a, b, c, d }: ObjectRef, { node, slot }: Origin): RemoteRows {
    const rows = new RemoteRows(1);
    rows.set(
      0,
      Uint32Array.of(slot, a, b, c, d, Number.parseInt(node.slice(8), 16), Number.parseInt(node.slice(0, 8), 16)),
      0,
    );
    return rows;
  }

  /** Sets row `i` from a ref as sent between nodes (seven words): its slot on the origin node, id, and node number. */
  set(i: number, from: Uint32Array, at: number): void {
    const { words } = this;
    const row = i * WORDS;
    for (let word = 0; word < 5; word++) words[row + (Remote.ref >> 2) + word] = from[at + word]!;
    words[row + (Remote.home >> 2)] = from[at + 5]!;
    words[row + (Remote.home >> 2) + 1] = from[at + 6]!;
    words[row + HOME_SLOT] = from[at]!;
  }

  /** Writes the ref of row `i` to `to`, as the seven words that are sent between nodes. */
  get(i: number, to: Uint32Array, at: number): void {
    const { words } = this;
    const row = i * WORDS;
    // `to.set` with a subarray would be several times slower.
    to[at] = words[row + HOME_SLOT]!;
    for (let word = 1; word < 5; word++) to[at + word] = words[row + word]!;
    to[at + 5] = words[row + (Remote.home >> 2)]!;
    to[at + 6] = words[row + (Remote.home >> 2) + 1]!;
  }

  /** The ref of row `i` in this store, as five words. */
  ref(i: number): Uint32Array {
    return this.words.slice(i * WORDS, i * WORDS + 5);
  }

  /** The outcome of `plasmid_promise` for row `i`: 0 on success, otherwise an error code. */
  status(i: number): number {
    return this.field(i, "status") | 0;
  }

  field(i: number, name: "ref" | "state" | "token" | "status" | "priority" | "kept"): number {
    return this.words[i * WORDS + (Remote[name] >> 2)]!;
  }
}
