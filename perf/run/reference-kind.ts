import { BUDGET, type Row } from "./row.ts";

/**
 * What a row is compared with. A peer is something that a user could choose instead, so being behind it is a loss. A
 * limit does less work, like memcpy or Plasmid in an easier case, so being behind it is expected.
 */
export type ReferenceKind = "peer" | "limit" | "budget";

/** Parts of the names of all peers, in lower case. Going by names also classifies the rows of saved runs. */
const PEERS = [
  ...["redis", "lmdb", "sqlite", "lru-cache", "bentocache", "a map in "],
  ...["msgpack", "cbor", "json", "bun:jsc", "structuredclone", "v8.", "seroval", "devalue", "pickle"],
  ...["papaparse", "numpy", "piscina", "tinypool", "bullmq", "ray,"],
  ...["ipc", "postmessage", "child_process", "fifo"],
  ...["mapped file", "writing a file", "writing files", "read into a buffer"],
];

/** Undefined if the row is compared with nothing. */
export function referenceKindOf({ limit }: Pick<Row, "limit">): ReferenceKind | undefined {
  if (limit === undefined) return undefined;
  if (limit.what === BUDGET) return "budget";
  const name = limit.what.toLowerCase();
  return PEERS.some(peer => name.includes(peer)) ? "peer" : "limit";
}
