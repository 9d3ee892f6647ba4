import type { Destination } from "../../native/receive.ts";
import type { RequestOptions } from "../link/link-client.ts";

/** Source and destination of a payload download. */
export interface Download {
  /** The object's slot on the source node, or 0 if unknown. */
  readonly slot: number;
  /** The object id, as 32 hexadecimal digits. */
  readonly id: string;
  readonly destinations: readonly Destination[];
  /** Offset to resume from, a multiple of CHUNK_BYTES. */
  readonly from: number;
  /** Bytes of the whole payload. */
  readonly bytes: number;
}

/** Access to the other nodes of the cluster, identified by node id. */
export interface Peers {
  /** Whether the directory lists the node. */
  isAlive(node: string): boolean;
  /** Whether the node is permanently gone, according to a node list from `since` or later. False if still unknown. */
  hasEnded(node: string, since: number): boolean;
  /** Sends a message and returns the reply. @throws NodeUnavailableError */
  send(node: string, path: string, body: unknown, options?: RequestOptions): Promise<unknown>;
  /** Downloads a payload into its destinations. Returns the verified length, which falls short if the node failed. */
  download(node: string, download: Download, signal: AbortSignal): Promise<number>;
  /** The live nodes, other than its home, that hold a copy of an object. */
  holders(id: string): Promise<string[]>;
}
