import type { Destination } from "../../native/receive.ts";

/** Where a download begins and goes. */
export interface Download {
  /** The object's slot on the node that is asked; 0: not known. */
  readonly slot: number;
  /** Its id as 32 hexadecimal digits. */
  readonly id: string;
  readonly destinations: readonly Destination[];
  /** Bytes that are there already, a multiple of CHUNK_BYTES. */
  readonly from: number;
  /** Bytes of the whole payload. */
  readonly bytes: number;
}

/** The other nodes of a cluster, as the parts of a node use them. Nodes are named by their numbers in refs. */
export interface Peers {
  /** Whether the directory lists the node. */
  isAlive(node: string): boolean;
  /** Whether the node has left for good, by a list of the directory from `since` or later. False while nobody can tell. */
  hasEnded(node: string, since: number): boolean;
  /** Sends a message, and returns the answer. @throws NodeUnavailableError */
  send(
    node: string,
    path: string,
    body: unknown,
    options?: { timeoutMs?: number; signal?: AbortSignal },
  ): Promise<unknown>;
  /** Receives an object's payload in place. Returns how many of its bytes are there and right: less than all if the node failed. */
  download(node: string, download: Download, signal: AbortSignal): Promise<number>;
  /** The living nodes that have a copy of an object, besides its home. */
  holders(id: string): Promise<string[]>;
}
