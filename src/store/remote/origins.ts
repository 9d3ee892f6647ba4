import { Home, u64 } from "../../native/layout.ts";
import type { RefId } from "../../native/ref-id.ts";
import type { Segment } from "../../native/segment.ts";
import type { Origin } from "../../object/ref.ts";

/** Formats a node number as it appears in ref strings. */
export function formatNode(low: number, high: number): string {
  return `${(high >>> 0).toString(16).padStart(8, "0")}${(low >>> 0).toString(16).padStart(8, "0")}`;
}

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
    return formatNode(this.#words[0]!, this.#words[1]!);
  }

  /** The store's number in its cluster; undefined if it is not a node of one. */
  get node(): string | undefined {
    const { core, at } = this.#segment;
    if (core.plasmid_node(at, this.#words) !== 1) return undefined;
    return formatNode(this.#words[0]!, this.#words[1]!);
  }

  /** The origin of an object; undefined if the store is not a node of a cluster. */
  originOf(ref: RefId): Origin | undefined {
    const { node } = this;
    if (node === undefined) return undefined;
    const words = this.#words;
    const code = this.#segment.checkLock(this.#segment.byRef.homeOf(ref, words));
    if (code < 0) return { node, slot: ref.slot >>> 0, isHere: true };
    if (u64(words, Home.node) === 0) return { node, slot: words[Home.slot >> 2] || ref.slot >>> 0, isHere: true };
    return { node: formatNode(words[0]!, words[1]!), slot: words[Home.slot >> 2]! };
  }
}
