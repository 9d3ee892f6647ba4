import type { ClusterNode } from "./node.ts";
import type { MemberEntry, Report } from "./report.ts";

/**
 * A change of another node. "changed": its `state` or `tasks`. A node whose server has restarted keeps its id: it leaves
 * with the reason "restarted", and joins at once with a new `epoch`.
 */
export type MembershipEvent =
  | { readonly type: "joined"; readonly node: ClusterNode }
  | { readonly type: "changed"; readonly node: ClusterNode; readonly previous: ClusterNode }
  | { readonly type: "left"; readonly node: ClusterNode; readonly reason: "left" | "died" | "restarted" };

/** Tracks the other nodes. Only the directory declares a node gone: losing its data does not. */
export class Members {
  readonly #self: string;
  readonly #listener: (event: MembershipEvent) => void;
  readonly #known = new Map<string, MemberEntry & { readonly node: ClusterNode }>();
  /** Known nodes that the directory has lost with its data. The next renewal tells it to wait for them. */
  readonly #lost = new Set<string>();

  constructor(self: string, listener: (event: MembershipEvent) => void) {
    this.#self = self;
    this.#listener = listener;
  }

  get size(): number {
    return this.#known.size;
  }

  get all(): Iterable<ClusterNode> {
    return this.#known.values().map(({ node }) => node);
  }

  get(id: string): ClusterNode | undefined {
    return this.#known.get(id)?.node;
  }

  timeoutOf(id: string): number | undefined {
    return this.#known.get(id)?.timeoutMs;
  }

  /** The entries of the nodes that the directory has lost. It gives each its timeout to register again. */
  get lostEntries(): string[] {
    return Array.from(this.#lost, id => this.#known.get(id)!.text);
  }

  /** Call when the directory has received `lostEntries`. */
  clearLost(): void {
    this.#lost.clear();
  }

  /** `hasLostData`: the report is the first since the directory lost its data. */
  apply({ changes, members }: Report, hasLostData: boolean): void {
    for (const entry of changes) this.#set(entry);
    if (members === undefined) return;
    for (const entry of members) this.#set(entry);
    const listed = new Set(members.map(({ id }) => id));
    for (const id of this.#known.keys()) {
      if (listed.has(id)) continue;
      if (hasLostData) this.#lost.add(id);
      else if (!this.#lost.has(id)) this.#remove(id, "died");
    }
  }

  #set(entry: MemberEntry): void {
    const { id, node, gone, isPlaceholder } = entry;
    this.#lost.delete(id);
    if (id === this.#self || isPlaceholder) return;
    if (node === undefined) {
      this.#remove(id, gone ?? "left");
      return;
    }
    if (this.get(id)?.epoch !== node.epoch) this.#remove(id, "restarted");
    const previous = this.get(id);
    this.#known.set(id, { ...entry, node });
    if (previous === undefined) this.#listener({ type: "joined", node });
    else if (previous.state !== node.state || !Bun.deepEquals(previous.tasks, node.tasks))
      this.#listener({ type: "changed", node, previous });
  }

  #remove(id: string, reason: "left" | "died" | "restarted"): void {
    const node = this.get(id);
    if (node === undefined) return;
    this.#known.delete(id);
    this.#listener({ type: "left", node, reason });
  }
}
