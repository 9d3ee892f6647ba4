import { Home, u64 } from "../../native/layout.ts";
import type { RefId } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import type { Origin } from "../../object/ref.ts";
import { nodeAt } from "./remote-refs.ts";

/** Looks up the node on which an object was created. */
export class Origins {
  readonly #segment: Segment;
  readonly #words = new Uint32Array(Home.size / 4);

  constructor(segment: Segment) {
    this.#segment = segment;
  }

  /** The store's random number, which differs from that of an earlier store with the same name. */
  get id(): string {
    this.#segment.core.plasmid_node(this.#segment.at, this.#words);
    return nodeAt(this.#words);
  }

  /** The store's number in its cluster; undefined if it is not a node of one. */
  get node(): string | undefined {
    const { core, at } = this.#segment;
    if (core.plasmid_node(at, this.#words) !== 1) return undefined;
    return nodeAt(this.#words);
  }

  /** The origin of an object; undefined if the store is not a node of a cluster. */
  originOf(ref: RefId): Origin | undefined {
    const { node } = this;
    if (node === undefined) return undefined;
    const words = this.#words;
    const code = this.#segment.checkLock(this.#segment.byRef.homeOf(ref, words));
    if (code < 0) return { node, slot: ref.slot >>> 0, isHere: true };
    if (u64(words, Home.node) === 0) return { node, slot: words[Home.slot >> 2] || ref.slot >>> 0, isHere: true };
    return { node: nodeAt(words), slot: words[Home.slot >> 2]! };
  }
}
