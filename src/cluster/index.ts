/** Cluster client: read objects stored on other machines as if they were local. */

import { showValue } from "../base/arguments.ts";
import { now } from "../base/clock.ts";
import {
  FreedError,
  InvalidArgumentError,
  NodeUnavailableError,
  ObjectLostError,
  StoreClosedError,
  TimedOutError,
} from "../base/errors.ts";
import { checkShared } from "../native/backend.ts";
import { isRefText, type ObjectRef } from "../object/ref.ts";
import { checkObjectName } from "../store/name.ts";
import type { OpenOptions } from "../store/options.ts";
import { Store } from "../store/store.ts";
import type { Target } from "../store/target.ts";
import { countAsWait } from "../store/wait/thread-waits.ts";
import { signalOf, timeoutOf, type WaitOptions } from "../store/wait/wait-options.ts";
import { LocalServer, type NodeInfo } from "./local-server.ts";
import { NAME_WAIT_ROUND_MS } from "./timeouts.ts";

export type { NodeInfo } from "./local-server.ts";

/**
 * Options for `connect`: those of `Store.open`, plus the server's socket.
 *
 * @example `const options: ConnectOptions = { socket: "/run/plasmid/serve.sock" };`
 */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the store directory. */
  socket?: string;
}

/**
 * Options for `NodeConnection.get`.
 *
 * @example `const options: ClusterGetOptions = { anywhere: true, timeoutMs: 5000 };`
 */
export interface ClusterGetOptions extends WaitOptions {
  /** Looks the name up across the cluster instead of in the local store. Default: false. */
  anywhere?: boolean;
}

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
  readonly #closing = new AbortController();

  /** @internal Use `connect`. */
  constructor(store: Store, server: LocalServer) {
    this.store = store;
    this.#server = server;
    store.internals.publisher = async (name, ref, replace) => {
      const body = { ref: ref.toString(), replace };
      await server.request("PUT", pathOf(name), { body });
    };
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
  async get<T>(target: Target<T> | readonly Target<T>[], options: ClusterGetOptions = {}): Promise<unknown> {
    const { anywhere = false, ...waiting } = options;
    if (anywhere && Array.isArray(target)) return await Promise.all(target.map(one => this.get(one, options)));
    if (typeof target !== "string" || !anywhere || isRefText(target)) return await this.store.get(target, waiting);
    const deadline = now() + timeoutOf(waiting);
    const signal = signalOf(waiting, this.store.name);
    for (let last: ObjectRef | undefined; ; ) {
      const ref = await countAsWait(this.#find<T>(target, deadline, signal));
      try {
        return await this.store.get(ref, { ...waiting, timeoutMs: timeUntil(deadline) });
      } catch (error) {
        // Retry: the name may have been rebound since the lookup.
        if (!(error instanceof FreedError || error instanceof ObjectLostError) || last?.equals(ref)) throw error;
        last = ref;
      }
    }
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
        this.store.internals.node.prefetch(this.store.internals.refs.bind(ref));
      } catch (error) {
        // Any node can free an object at any time. A later get reports that; keep prefetching the rest.
        if (!(error instanceof FreedError || error instanceof ObjectLostError)) throw error;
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
    this.#closing.abort();
    this.store.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }

  // Waits for a name to be published and returns its ref. `deadline` is on the clock of `now()`.
  async #find<T>(name: string, deadline: number, given: AbortSignal | undefined): Promise<ObjectRef<T>> {
    const closing = this.#closing.signal;
    const signal = given === undefined ? closing : AbortSignal.any([given, closing]);
    for (;;) {
      const waitMs = Math.min(Math.ceil(timeUntil(deadline)), NAME_WAIT_ROUND_MS);
      const path = pathOf(name, { wait: "", timeoutMs: `${waitMs}` });
      try {
        const { ref } = await this.#server.request<{ ref: string }>("GET", path, { waitMs, signal });
        return this.store.parse<T>(ref);
      } catch (error) {
        if (closing.aborted)
          throw new StoreClosedError("the store was closed while this was awaited", { store: this.store.name });
        if (!(error instanceof TimedOutError) || waitMs < NAME_WAIT_ROUND_MS) throw error;
      }
    }
  }
}

function timeUntil(deadline: number): number {
  return Math.max(0, deadline - now());
}

/**
 * Returns the URL path for a published name. `.` and `..` go in the query, because `fetch` strips them from paths.
 * @throws BadNameError
 */
function pathOf(name: string, query: Record<string, string> = {}): string {
  const isDots = [".", ".."].includes(checkObjectName(name));
  const parameters = new URLSearchParams(isDots ? { name, ...query } : query);
  const search = parameters.size === 0 ? "" : `?${parameters}`;
  return `/v1/cluster/names${isDots ? "" : `/${encodeURIComponent(name)}`}${search}`;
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
export async function connect(store: string, options: ConnectOptions = {}): Promise<NodeConnection> {
  checkShared("a node of a cluster");
  const { socket, ...opening } = options;
  const server = new LocalServer(store, { ...(socket !== undefined && { socket }), ...opening });
  const { store: served } = await server.request<{ store: string }>("GET", "/v1/cluster");
  if (served !== store) throw new NodeUnavailableError(`the local node serves the store "${served}"`, { store });
  return new NodeConnection(Store.open(store, { ...opening, mustExist: true }), server);
}
