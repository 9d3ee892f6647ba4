import { race } from "../../../base/async/race.ts";
import { AbortedError, NodeUnavailableError } from "../../../base/errors.ts";
import { timeouts } from "../../../base/timeouts.ts";
import { now, sleep } from "../../../runtime/time/clock.ts";
import type { Directory } from "../../directory/directory.ts";
import type { MembershipEvent } from "../../directory/members.ts";
import type { ClusterNode, NodeState } from "../../directory/node.ts";
import { LinkClient, type LinkOptions, type RequestOptions } from "../../link/link-client.ts";
import {
  HOLDER_LOOKUP_TIMEOUT_MS,
  MAX_SILENCE_EXTENSION_MS,
  MIN_RENEWAL_INTERVAL_MS,
  PEER_REQUEST_TIMEOUT_MS,
} from "../../timeouts.ts";

/** Maximum number of unknown node ids remembered. */
const MAX_UNKNOWN_NODES = 1000;

/** Sends requests to the other nodes of the cluster, and tracks whether they are alive. */
export class Peers {
  readonly #options: LinkOptions;
  readonly #links = new Map<string, { epoch: string; client: LinkClient }>();
  /** The nodes that have left, with the monotonic time at which they did. */
  readonly #left = new Map<string, { at: number; wasDraining: boolean }>();
  /** When each node that the directory has never listed was first looked up. */
  readonly #unknown = new Map<string, number>();
  /** The display names of all nodes seen so far. */
  readonly #names = new Map<string, string>();
  readonly #listeners = new Set<(event: MembershipEvent) => void>();
  #directory: Directory | undefined;

  constructor(options: LinkOptions) {
    this.#options = options;
  }

  use(directory: Directory): void {
    this.#directory = directory;
  }

  /** Records an event of the directory, and then passes it on to the listeners. */
  membershipChanged(event: MembershipEvent): void {
    const { id, name, state } = event.node;
    if (event.type === "joined") {
      this.#names.set(id, name);
      this.#left.delete(id);
      this.#unknown.delete(id);
    } else if (event.type === "left") {
      this.#left.set(id, { at: now(), wasDraining: state === "draining" });
      this.#links.get(id)?.client.close();
      this.#links.delete(id);
    }
    for (const listener of this.#listeners) listener(event);
  }

  /** Calls `listener` when another node joins, changes or leaves. Returns a function that removes the listener. */
  onMembership(listener: (event: MembershipEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Resolves once the list of nodes has been refreshed at or after `time`, or the directory is unavailable. */
  async listSince(time: number): Promise<void> {
    while (this.#directory?.isAvailable && !this.#directory.isListedSince(time)) await sleep(MIN_RENEWAL_INTERVAL_MS);
  }

  /** The directory's record of a live node, which may be this one. */
  recordOf(node: string): ClusterNode | undefined {
    return this.#directory?.node(node);
  }

  /** A node's state. "gone" also covers a node that has joined too recently to be listed here. */
  stateOf(node: string): NodeState | "gone" {
    return this.recordOf(node)?.state ?? "gone";
  }

  /** A node's display name, even if it has left. */
  nameOf(node: string): string {
    return this.#names.get(node) ?? node;
  }

  /** Whether the directory lists the node. */
  isAlive(node: string): boolean {
    return this.recordOf(node) !== undefined;
  }

  /** Whether the node has announced a restart, and its grace period has not ended. */
  isRestarting(node: string): boolean {
    return this.recordOf(node)?.state === "restarting";
  }

  isDraining(node: string): boolean {
    return this.recordOf(node)?.state === "draining";
  }

  /** Whether the node is expected to answer requests. */
  isServing(node: string): boolean {
    return this.isAlive(node) && !this.isRestarting(node);
  }

  /** Whether the node may have handed objects over in a drain. Assumed for a node that left before this one joined. */
  mayHaveDrained(node: string): boolean {
    return this.isAlive(node) ? this.isDraining(node) : (this.#left.get(node)?.wasDraining ?? true);
  }

  /** The other nodes that the directory lists. */
  ids(): string[] {
    return this.#directory?.nodes().flatMap(({ id }) => (id === this.#options.node ? [] : [id])) ?? [];
  }

  /** Whether the node is known to be permanently gone. Only a node list fetched at or after `since` is trusted. */
  isGone(node: string, since: number): boolean {
    // Require an up-to-date node list from the directory: the node may have rejoined since the last one was read.
    if (this.isAlive(node) || !this.#directory?.isAvailable || !this.#directory.isListedSince(since)) return false;
    const time = now();
    // A node never seen before may have only just joined, or not have registered since a directory outage.
    const { steadySince, timeoutMs } = this.#directory;
    const left =
      this.#left.get(node)?.at ?? Math.max(this.#firstMiss(node, time) + timeouts.renewalMs, steadySince + timeoutMs);
    return time - left >= timeouts.nodeGoneMs;
  }

  /** How long a fetch retries a silent node: long enough for a dead node to be declared gone. */
  silenceLimitMs(node: string): number {
    const timeoutMs = this.#directory?.timeoutOf(node) ?? timeouts.nodeLifeMs;
    return Math.min(timeoutMs + timeouts.fetchSilenceMs + timeouts.nodeGoneMs, timeouts.maxFetchSilenceMs);
  }

  /** Whether a node has been silent for `limitMs`. As for the node timeout, a directory outage restarts the clock. */
  isOverdue(node: string, silentSince: number, limitMs = this.silenceLimitMs(node)): boolean {
    const restartedAt = Math.min(this.#directory?.contactChangedAt ?? 0, silentSince + MAX_SILENCE_EXTENSION_MS);
    return now() - Math.max(silentSince, restartedAt) >= limitMs;
  }

  /** Returns the time of the first failed lookup of a node. */
  #firstMiss(node: string, time: number): number {
    const since = this.#unknown.get(node) ?? time;
    // Bound the map: refs can name any number of nonexistent nodes.
    if (this.#unknown.size >= MAX_UNKNOWN_NODES) this.#unknown.clear();
    this.#unknown.set(node, since);
    return since;
  }

  /** Sends a message and returns the reply. @throws NodeUnavailableError */
  async send(node: string, path: string, body: unknown, options: RequestOptions = {}): Promise<unknown> {
    const link = this.linkTo(node);
    const { timeoutMs = PEER_REQUEST_TIMEOUT_MS, signal } = options;
    const onTimeout = () => {
      // The connection may be dead without having been closed, so replace it.
      if (this.#links.get(node)?.client === link) this.#links.delete(node);
      link.close();
      throw new NodeUnavailableError(`the node ${node} does not answer in time`);
    };
    const onAbort = () => {
      throw new AbortedError("the request to another node was aborted", { cause: signal?.reason });
    };
    return await race(link.send(path, body), { timeoutMs, onTimeout, signal, onAbort });
  }

  /** Returns the other live nodes that have fetched a copy of an object. The node that created it is not listed. */
  async holders(id: string): Promise<string[]> {
    try {
      // If the directory is slow, report no copies and let the caller use the home node.
      const nodes = (await race(this.#directory?.holders(id), { timeoutMs: HOLDER_LOOKUP_TIMEOUT_MS })) ?? [];
      return nodes.map(node => node.id).filter(node => node !== this.#options.node);
    } catch {
      return [];
    }
  }

  close(): void {
    for (const { client } of this.#links.values()) client.close();
    this.#links.clear();
  }

  /** Returns the connection to a node. @throws NodeUnavailableError if the directory does not list it */
  linkTo(id: string): LinkClient {
    const node = this.recordOf(id);
    if (node === undefined) throw new NodeUnavailableError(`the directory does not list the node ${id}`);
    const known = this.#links.get(id);
    if (known?.epoch === node.epoch) return known.client;
    known?.client.close();
    const client = new LinkClient(node.address, { ...this.#options, peer: id });
    this.#links.set(id, { epoch: node.epoch, client });
    return client;
  }
}
