// The public API of plasmid-store/cluster, written by `bun run types`.
/// <reference lib="esnext.disposable" />

import type { ObjectRef, OpenOptions, Store, Target, WaitOptions } from "./index.js";

/**
 * How to get a value from the cluster.
 *
 * @example `const options: ClusterGetOptions = { anywhere: true, timeoutMs: 5000 };`
 */
export interface ClusterGetOptions extends WaitOptions {
  /** Looks for the name on all nodes, instead of in this store. Default: false. */
  anywhere?: boolean;
}

/**
 * How to connect: the options of `Store.open`, and the server's socket.
 *
 * @example `const options: ConnectOptions = { socket: "/run/plasmid/serve.sock" };`
 */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the directory of the stores. */
  socket?: string;
}

/**
 * A program's part in a cluster. Its store is that of this machine.
 *
 * @example
 * ```ts
 * using node = await connect("features");
 * const ref = node.store.put(rows); // as fast as without a cluster
 * const text = ref.export(); // any node can get it
 * ```
 */
export declare class NodeConnection implements Disposable {
  #private;
  /** The store of this machine, opened in place. It reads refs of all nodes. */
  readonly store: Store;
  /** @internal */
  constructor(internal: never);
  /**
   * As `Store.get`. An object of another node is fetched once, and then read in place by every process of this machine. With `anywhere`
   * the name may be one that another node has published.
   *
   * @throws (rejects) as `Store.get`; NodeUnavailableError, DirectoryUnavailableError.
   * @example `const rows = await node.get("rows", { anywhere: true });`
   */
  get<T = unknown>(target: Target<T>, options?: ClusterGetOptions): Promise<T>;
  get<T = unknown>(targets: readonly Target<T>[], options?: ClusterGetOptions): Promise<T[]>;
  /**
   * Fetches objects of other nodes before they are needed. It does not wait, and reads of other objects go first. It skips
   * objects that are freed or lost.
   *
   * @example `node.prefetch(refs);`
   */
  prefetch(refs: readonly ObjectRef[]): void;
  /**
   * The nodes that have the object, its home first.
   *
   * @throws (rejects) NodeUnavailableError, DirectoryUnavailableError.
   * @example `for (const { name } of await node.locations(ref)) console.log(name);`
   */
  locations(ref: ObjectRef): Promise<NodeInfo[]>;
  /**
   * The living nodes, this one first.
   *
   * @throws (rejects) NodeUnavailableError.
   * @example `console.table(await node.nodes());`
   */
  nodes(): Promise<NodeInfo[]>;
  /**
   * Closes the store.
   *
   * @example `node.close();`
   */
  close(): void;
  [Symbol.dispose](): void;
}

/**
 * A node of the cluster, as its server describes it.
 *
 * @example
 * ```ts
 * const self: NodeInfo | undefined = (await node.nodes()).find(({ isSelf }) => isSelf);
 * ```
 */
export interface NodeInfo {
  /** The number in refs, 16 hexadecimal digits. */
  readonly id: string;
  /** A name for people. */
  readonly name: string;
  /** The URL of its server. */
  readonly address: string;
  /** The size of its store in bytes. */
  readonly capacity: number;
  /** The bytes of it that objects take. */
  readonly used: number;
  /** Whether it is the node of this program. */
  readonly isSelf: boolean;
}

/**
 * Opens the store of this machine's node. `plasmid serve STORE --cluster URL` must run here.
 *
 * @throws (rejects) NodeUnavailableError if it does not, or serves another store; the errors of `Store.open`.
 * @example
 * ```ts
 * using here = await connect("features");
 * console.table(await here.nodes());
 * ```
 */
export declare function connect(store: string, options?: ConnectOptions): Promise<NodeConnection>;

export {};
