/** Cluster client: read objects stored on other machines as if they were local. */

import { checkOptions, checkString, isCallback, showValue } from "../base/arguments.ts";
import { InvalidArgumentError, NodeUnavailableError } from "../base/errors.ts";
import { checkShared } from "../native/backend.ts";
import { isGone } from "../native/failure.ts";
import type { ObjectRef } from "../object/ref.ts";
import { attachmentOf, nodeAccessOf, refsOf } from "../store/access.ts";
import { ClusterNames } from "../store/cluster-client/cluster-names.ts";
import { LocalServer, type NodeInfo } from "../store/cluster-client/local-server.ts";
import { type OpenOptions, STORE_OPTION_NAMES, storeOptionsOf } from "../store/options.ts";
import { Store } from "../store/store.ts";
import type { Target } from "../store/target.ts";
import type { GetOptions } from "../store/wait/wait-options.ts";

export type { NodeInfo } from "../store/cluster-client/local-server.ts";

/** Options for `connect`: those of `Store.open`, plus the server's socket. */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the store directory. */
  socket?: string;
}

const CONNECT_OPTION_NAMES = STORE_OPTION_NAMES.extend<ConnectOptions>("connect", { socket: 1 });

/** Options for `NodeConnection.get`. */
export interface ClusterGetOptions extends GetOptions {}

/**
 * A connection to the cluster node on this machine.
 *
 * @example
 * ```ts
 * using node = await connect("features");
 * const ref = node.store.put(rows); // as fast as without a cluster
 * const text = ref.export(); // any node can get it
 * ```
 */
export class NodeConnection implements Disposable {
  /** The local store, mapped into this process. It accepts refs from any node. */
  readonly store: Store;
  readonly #server: LocalServer;

  /** @internal Use `connect`. */
  constructor(store: Store, server: LocalServer) {
    this.store = store;
    this.#server = server;
    attachmentOf(store).clusterNames = new ClusterNames(store, server);
  }

  /**
   * Like `Store.get`. A remote object is fetched once, and then read in place by every process on this machine. With
   * `anywhere`, the name may be one that another node has published.
   *
   * @throws (rejects) as `Store.get`; NodeUnavailableError, DirectoryUnavailableError.
   * @example `const rows = await node.get("rows", { anywhere: true });`
   */
  get<T = unknown>(target: Target<T>, options?: ClusterGetOptions): Promise<T>;
  get<T = unknown>(targets: readonly Target<T>[], options?: ClusterGetOptions): Promise<T[]>;
  get<T>(target: Target<T> | readonly Target<T>[], options?: ClusterGetOptions, list?: unknown): Promise<unknown> {
    if (isCallback(list)) options = undefined;
    return this.store.get(target, options);
  }

  /**
   * Starts fetching remote objects in the background, at a lower priority than reads. Freed or lost objects are
   * skipped.
   *
   * @example `node.prefetch(refs);`
   */
  prefetch(refs: readonly ObjectRef[]): void {
    if (typeof refs?.[Symbol.iterator] !== "function")
      throw new InvalidArgumentError(
        `the refs are ${showValue(refs)}`,
        { store: this.store.name },
        "pass an array of refs",
      );
    for (const ref of refs) {
      if (typeof ref === "string")
        throw new InvalidArgumentError(
          `${showValue(ref)} is not a ref`,
          { store: this.store.name },
          "use store.parse(text)",
        );
      try {
        nodeAccessOf(this.store).prefetch(refsOf(this.store).bind(ref));
      } catch (error) {
        // Any node can free an object at any time. A later get reports that; keep prefetching the rest.
        if (!isGone(error)) throw error;
      }
    }
  }

  /**
   * Returns the nodes that hold the object, its home node first.
   *
   * @throws (rejects) NodeUnavailableError, DirectoryUnavailableError.
   * @example `for (const { name } of await node.locations(ref)) console.log(name);`
   */
  async locations(ref: ObjectRef): Promise<NodeInfo[]> {
    return await this.#server.request("GET", `/v1/cluster/objects?ref=${encodeURIComponent(String(ref))}`);
  }

  /**
   * Returns the live nodes, this one first.
   *
   * @throws (rejects) NodeUnavailableError.
   * @example `console.table(await node.nodes());`
   */
  async nodes(): Promise<NodeInfo[]> {
    return (await this.#server.request<{ nodes: NodeInfo[] }>("GET", "/v1/cluster")).nodes;
  }

  /**
   * Closes the store.
   *
   * @example `node.close();`
   */
  close(): void {
    this.store.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}

/**
 * Connects to the local node and opens its store. `plasmid serve STORE --cluster URL` must be running on this machine.
 *
 * @throws (rejects) NodeUnavailableError if it is not running or serves another store; the errors of `Store.open`.
 * @example
 * ```ts
 * using here = await connect("features");
 * console.table(await here.nodes());
 * ```
 */
export function connect(store: string, options?: ConnectOptions): Promise<NodeConnection>;
export async function connect(store: string, options: ConnectOptions = {}, list?: unknown): Promise<NodeConnection> {
  if (isCallback(list)) options = {};
  checkShared("a node of a cluster");
  options ??= {};
  checkOptions(options, "{ socket: path }", CONNECT_OPTION_NAMES);
  const { socket } = options;
  if (socket !== undefined) checkString(socket, "socket");
  const opening = storeOptionsOf(options);
  const server = new LocalServer(store, { ...(socket !== undefined && { socket }), ...opening });
  const { store: served } = await server.request<{ store: string }>("GET", "/v1/cluster");
  if (served !== store) throw new NodeUnavailableError(`the local node serves the store "${served}"`, { store });
  return new NodeConnection(Store.open(store, { ...opening, mustExist: true }), server);
}
