/** The messages with which nodes find lost results, and the errors for those that cannot be recomputed. */

import type { Origin } from "../../object/ref.ts";
import * as is from "../../rpc/schema.ts";
import type { Peers } from "../objects/peers/peers.ts";
import { validator } from "../objects/protocol-error.ts";
import type { Refusal } from "./graph.ts";

export const RECOVER_PATH = "/v1/cluster/recover";
export const REFERENCED_PATH = "/v1/cluster/referenced";

/** Maximum objects per message. */
export const MAX_IDS = 8192;

/** An object that a node could not fetch. */
export interface Loss {
  readonly id: string;
  /** The node that should have had it. Empty if the object is merely needed, or its loss has been reported already. */
  readonly node: string;
}

/** A lost object's new location, or why it has none. `task` is the task that produced it. */
export type Verdict = { readonly at: Origin } | { readonly refusal: Refusal; readonly task: string };

/** A node's answer to a `Loss`. Null if it has not submitted the object's task. */
export type Answer = Verdict | "recomputing" | null;

/** An object's state on a node. */
export const Use = { NONE: 0, REFERENCED: 1, FREED: 2 } as const;

const REASONS: Record<Refusal["cause"], (task: string, detail: string) => string> = {
  notIdempotent: task => `task "${task}" is not idempotent, or has no retries, or is a generator`,
  actor: method => `"${method}" is an actor's method`,
  dropped: task => `the lineage of task "${task}" was dropped for space (see --lineage-memory)`,
  limit: task => `task "${task}" has reached its limit of recomputations (see its option retries)`,
  freed: task => `a result of task "${task}" was freed`,
  freedInput: task => `an argument of task "${task}" was freed, or has no lineage and was released`,
  lostInput: (task, node) => `an argument of task "${task}" was put on node ${node} or has no lineage, and is lost too`,
  failed: (task, error) => `task "${task}" could not be submitted again (${error})`,
};

export function reasonOf({ cause, task, detail = "" }: Refusal): string {
  return REASONS[cause](task, detail);
}

export const isId = is.where(is.string, id => /^[0-9a-f]{32}$/.test(id));
const isNode = is.where(is.string, node => /^[0-9a-f]{16}$/.test(node));

const isRefusal = is.object<Refusal>({
  cause: is.oneOf(...(Object.keys(REASONS) as Refusal["cause"][])),
  task: is.string,
  detail: is.optional(is.string),
});

const isAnswer = is.union<Answer>(
  is.oneOf(null, "recomputing"),
  is.object({ at: is.object({ node: isNode, slot: is.count }) }),
  is.object({ refusal: isRefusal, task: is.string }),
);

const isLoss = is.object<Loss>({ id: isId, node: is.union(isNode, is.oneOf("")) });

export const checkLosses = validator("a list of lost objects", is.array(isLoss, 0, MAX_IDS));
export const checkIds = validator("a list of object ids", is.array(isId, 0, MAX_IDS));

/** Asks a node to recompute lost objects. @throws (rejects) NodeUnavailableError, LinkError, ClusterProtocolError */
export async function askToRecover(peers: Peers, peer: string, losses: readonly Loss[]): Promise<Answer[]> {
  const reply = await peers.send(peer, RECOVER_PATH, losses);
  return validator("an answer per lost object", is.array(isAnswer, losses.length, losses.length))(reply);
}

/** Asks a node for the `Use` of results. @throws (rejects) NodeUnavailableError, LinkError, ClusterProtocolError */
export async function askForUses(peers: Peers, peer: string, ids: readonly string[]): Promise<Uint8Array> {
  const uses = new Uint8Array(ids.length);
  for (let at = 0; at < ids.length; at += MAX_IDS) {
    const batch = ids.slice(at, at + MAX_IDS);
    const reply = await peers.send(peer, REFERENCED_PATH, batch);
    const isUses = is.where(is.instanceOf(Uint8Array), ({ length }) => length === batch.length);
    uses.set(validator("a use per object", isUses)(reply), at);
  }
  return uses;
}
