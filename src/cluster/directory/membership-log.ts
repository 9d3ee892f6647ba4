import type { MembershipEvent } from "./members.ts";
import type { ClusterNode, NodeState } from "./node.ts";
import type { ContactEvent } from "./registration.ts";

/** Writes one line of the server's log. */
export type EventLog = (event: string, details?: Record<string, unknown>) => void;

const STATE_EVENTS: Record<NodeState, string> = {
  active: "node active",
  draining: "node draining",
  restarting: "node restarting",
};

const MAX_DEAD_NODES = 100;
const DEAD_NODE_TTL_MS = 3_600_000;

/** `diedAt` is when this node learned of the death, in milliseconds since the Unix epoch. */
export type DeadNode = Pick<ClusterNode, "id" | "name" | "address"> & { readonly diedAt: number };

const startOf = ({ tasks }: ClusterNode): number => (tasks as { since?: number } | undefined)?.since ?? 0;

/** Logs what happens to the other nodes, and to this node's contact with the directory. */
export class MembershipLog {
  readonly #write: EventLog;
  /** The node that has just left because it restarted. The next event is its return. */
  #restarted: string | undefined;
  #isExpelled = false;
  #dead: DeadNode[] = [];

  constructor(write: EventLog) {
    this.#write = write;
  }

  /** The nodes that have died recently and not returned, the latest first. */
  deadNodes(live: readonly ClusterNode[], timeoutMs: number): DeadNode[] {
    // After a quick reboot, a node is back before its death is noticed. Nodes on one machine may share a name.
    const isBack = ({ name, address, diedAt }: DeadNode) =>
      live.some(node => node.address === address || (node.name === name && startOf(node) > diedAt - timeoutMs));
    return this.#dead.filter(dead => Date.now() - dead.diedAt < DEAD_NODE_TTL_MS && !isBack(dead));
  }

  membership(event: MembershipEvent): void {
    const { node } = event;
    if (event.type === "joined") {
      this.#log(this.#restarted === node.id ? "node restarted" : "node joined", node);
      this.#restarted = undefined;
      // After a reboot, a node has a new ID.
      this.#dead = this.#dead.filter(({ id, name }) => id !== node.id && name !== node.name);
    } else if (event.type === "changed") {
      if (node.state !== event.previous.state) this.#log(STATE_EVENTS[node.state], node);
    } else if (event.reason === "restarted") {
      this.#restarted = node.id;
    } else if (event.reason === "left") {
      this.#log("node left", node);
    } else {
      const reason = node.state === "restarting" ? "it did not return from its restart" : "its node timeout has passed";
      this.#log("node died", node, { reason });
      const { id, name, address } = node;
      this.#dead = [{ id, name, address, diedAt: Date.now() }, ...this.#dead].slice(0, MAX_DEAD_NODES);
    }
  }

  contact(event: ContactEvent): void {
    if (event.type === "unreachable") this.#write("directory unreachable", { reason: event.cause.message });
    else if (event.type === "reachable") this.#write("directory reachable again");
    else if (event.type === "expelled") {
      this.#isExpelled = true;
      this.#write("expelled from the cluster", { reason: "this node was silent for longer than its node timeout" });
    } else if (this.#isExpelled) {
      this.#isExpelled = false;
      this.#write("rejoined the cluster");
    }
  }

  #log(event: string, { id, name }: ClusterNode, details?: object): void {
    this.#write(event, { name, node: id, ...details });
  }
}
