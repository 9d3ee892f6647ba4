import { Code } from "../../../native/code.ts";
import { idText, ObjectRef, parsedOriginOf, weakCopyOf } from "../../../object/ref.ts";
import { nodeAccessOf, refsOf } from "../../../store/access.ts";
import { refCount, refIn, toRefList } from "../../../store/remote/remote-refs.ts";
import type { Store } from "../../../store/store.ts";
import type { Directory } from "../../directory/directory.ts";
import { checkRefsMessage } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";
import { ClusterProtocolError } from "../protocol-error.ts";
import type { Copies } from "../references/copies.ts";

export const PRESENCE_PATH = "/v1/cluster/presence";

/**
 * An object's state on a node. "unlisted": the node has it, but the directory does not list the copy. "ended": freed or
 * lost. "other": not yet sealed, already listed in the directory, or the node did not reply.
 */
export type Presence = "unlisted" | "ended" | "other";

/** Finds the nodes that hold an object. The directory lists only large copies, so each node is asked too. */
export class Locations {
  readonly #store: Store;
  readonly #peers: Peers;
  readonly #copies: Copies;
  readonly #directory: () => Pick<Directory, "holders">;

  constructor(store: Store, peers: Peers, copies: Copies, directory: () => Pick<Directory, "holders">) {
    this.#store = store;
    this.#peers = peers;
    this.#copies = copies;
    this.#directory = directory;
  }

  /** Returns the nodes that hold an object, its home node first. */
  async locate(text: string): Promise<string[]> {
    const self = nodeAccessOf(this.#store).number!;
    // Use a non-holding ref, so that locating an object does not keep it alive.
    const ref = refsOf(this.#store).parse(text);
    const { node, slot } = parsedOriginOf(ObjectRef.parse(text)) ?? refsOf(this.#store).originOf(ref)!;
    const copies = await this.#directory().holders(idText(ref));
    const ask = async (other: string) => {
      const query = { refs: toRefList([weakCopyOf(ref, null, other === node ? slot : 0)]) };
      if (other === self) return [other, this.presence(query)] as const;
      return [other, await this.#peers.send(other, PRESENCE_PATH, query).catch((): Presence => "other")] as const;
    };
    const presences = new Map(await Promise.all([self, ...this.#peers.ids()].map(ask)));
    const home = presences.get(node) === "ended" ? [] : [node];
    const here = this.#store.contains(ref) ? [self] : [];
    const unlisted = presences.keys().filter(other => presences.get(other) === "unlisted");
    const listed = copies.map(({ id }) => id).filter(other => presences.get(other) !== "ended");
    return [...new Set([...home, ...here, ...listed, ...unlisted])];
  }

  /** Answers a peer that asks for one object's state on this node. @throws ClusterProtocolError */
  presence(body: unknown): Presence {
    const { refs } = checkRefsMessage(body);
    if (refCount(refs) !== 1) throw new ClusterProtocolError("refs must hold exactly one ref");
    const ref = refIn(refs, 0);
    const [state] = nodeAccessOf(this.#store).states([ref]);
    if (state === Code.FREED || state === Code.LOST) return "ended";
    return state === 0 && !this.#copies.has(idText(ref)) ? "unlisted" : "other";
  }
}
