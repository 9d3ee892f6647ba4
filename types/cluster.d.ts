// The public API of plasmid-store/cluster, written by `bun run types`.
/// <reference lib="esnext.disposable" />

import type { GetOptions, ObjectRef, OpenOptions, Store, Target } from "./index.js";

/** Options for `NodeConnection.get`. */
export interface ClusterGetOptions extends GetOptions {}

/** Options for `connect`: those of `Store.open`, plus the server's socket. */
export interface ConnectOptions extends OpenOptions {
  /** The Unix socket of `plasmid serve`. Default: `serve.sock` in the store directory. */
  socket?: string;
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
export declare class NodeConnection implements Disposable {
  #private;
  /** The local store, mapped into this process. It accepts refs from any node. */
  readonly store: Store;
  /** @internal */
  constructor(internal: never);
  /**
   * Like `Store.get`. A remote object is fetched once, and then read in place by every process on this machine. With
   * `anywhere`, the name may be one that another node has published.
   *
   * @throws (rejects) as `Store.get`; NodeUnavailableError, DirectoryUnavailableError.
   * @example `const rows = await node.get("rows", { anywhere: true });`
   */
  get<T = unknown>(target: Target<T>, options?: ClusterGetOptions): Promise<T>;
  get<T = unknown>(targets: readonly Target<T>[], options?: ClusterGetOptions): Promise<T[]>;
  /**
   * Starts fetching remote objects in the background, at a lower priority than reads. Freed or lost objects are
   * skipped.
   *
   * @example `node.prefetch(refs);`
   */
  prefetch(refs: readonly ObjectRef[]): void;
  /**
   * Returns the nodes that hold the object, its home node first.
   *
   * @throws (rejects) NodeUnavailableError, DirectoryUnavailableError.
   * @example `for (const { name } of await node.locations(ref)) console.log(name);`
   */
  locations(ref: ObjectRef): Promise<NodeInfo[]>;
  /**
   * Returns the live nodes, this one first.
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

/** A node of the cluster, as its server describes it. */
export interface NodeInfo {
  /** The node id used in refs: 16 hexadecimal digits. */
  readonly id: string;
  /** Display name. */
  readonly name: string;
  /** The URL of its server. */
  readonly address: string;
  /** The size of its store in bytes. */
  readonly capacity: number;
  /** The bytes used by objects. */
  readonly used: number;
  /** "draining": it is being retired. "restarting": its server has stopped, and the others wait for a new one. */
  readonly state: "active" | "draining" | "restarting";
  /** Whether this is the local node. */
  readonly isSelf: boolean;
  /** Its workers, if it has any. `used` is a few seconds old, and null until the node has reported it. */
  readonly workers?: {
    readonly used: number | null;
    readonly total: number;
  };
  /** The same for each of its resources. */
  readonly resources?: Readonly<
    Record<
      string,
      {
        readonly used: number | null;
        readonly total: number;
      }
    >
  >;
  /** The version of the compiled program that its workers run, if they run one. */
  readonly executable?: string;
  /** The modules whose tasks it has refused, because it lacks them or has another version. Absent if there are none. */
  readonly missingCode?: readonly {
    readonly module: string;
    readonly reason: string;
  }[];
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
export declare function connect(store: string, options?: ConnectOptions): Promise<NodeConnection>;

export {};
