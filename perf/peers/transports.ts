/** The transports for sending bytes to another process. */
export type Transport = "plasmid" | "redis" | "lmdb" | "file" | "ipc";

/** Notifies a receiver of a payload's length and start time. Only `ipc` includes the bytes. */
export interface Notice {
  startNs: number;
  length: number;
  bytes?: Uint8Array;
}

/** The response of a receiver: the time of the transfer, and a checksum. */
export interface Arrival {
  ns: number;
  sum: number;
}

/** Reads one byte of each page, to make sure that all bytes have arrived. */
export function sumOfPages(bytes: Uint8Array): number {
  let sum = 0;
  for (let at = 0; at < bytes.length; at += 4096) sum += bytes[at]!;
  return sum;
}
