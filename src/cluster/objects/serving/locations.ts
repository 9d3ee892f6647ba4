import { Code } from "../../../native/code.ts";
import { idText } from "../../../object/ref.ts";
import type { NodeAccess } from "../../../store/cluster-node/node-access.ts";
import { checkRefsMessage, REF_WORDS } from "../messages.ts";
import type { Peers } from "../peers/peers.ts";
import { ClusterProtocolError } from "../protocol-error.ts";
import type { Copies } from "../references/copies.ts";

export const PRESENCE_PATH = "/v1/cluster/presence";

/**
 * An object's state on a node. "unlisted": the node has it, but the directory does not list the copy. "ended": freed or
 * lost. "other": not yet sealed, already listed in the directory, or the node did not reply.
 */
export type Presence = "unlisted" | "ended" | "other";

/** Handles a peer's presence query for one object. @throws ClusterProtocolError */
export function presenceOf(access: NodeAccess, copies: Copies, body: unknown): Presence {
  const { refs } = checkRefsMessage(body);
  if (refs.length !== REF_WORDS) throw new ClusterProtocolError("refs must hold exactly one ref");
  const [state] = access.states(Int32Array.from(refs));
  if (state === Code.FREED || state === Code.LOST) return "ended";
  return state === 0 && !copies.has(idText(access.refs.borrowAt(refs))) ? "unlisted" : "other";
}

/** Asks a node whether it has an object. The directory cannot answer that, because it lists only large copies. */
export function askPresence(peers: Peers, node: string, refs: Uint32Array): Promise<unknown> {
  return peers.send(node, PRESENCE_PATH, { refs }).catch((): Presence => "other");
}
