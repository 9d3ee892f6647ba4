import { freeBytesIn } from "./memory.ts";

const MiB = 2 ** 20;
/** Space for two copies of the flights (one in the store, one in the transport that is measured) and the store's tables. */
const overhead = 192 * MiB;
const maxLargeBytes = 1024 * MiB;
const minLargeBytes = 16 * MiB;

/** The sizes of the demo's store and of its large object. */
export interface Size {
  capacity: number;
  largeBytes: number;
  /** Printed if the demo has to run in a reduced form. */
  warning?: string;
}

/** Sizes for a store that is private to one process. Such a store is limited to 1 GiB. */
export const withinOneProcess: Size = {
  capacity: overhead + maxLargeBytes / 2,
  largeBytes: maxLargeBytes / 2,
  warning: "The store is private to this process, so all parts of the demo run in it.",
};

/** Chooses sizes that use at most half of the free space in `directory`. */
export function fitInto(directory: string): Size {
  const free = freeBytesIn(directory);
  const fitting = 2 ** Math.floor(Math.log2(Math.max(1, free / 2 - overhead)));
  const largeBytes = Math.min(maxLargeBytes, fitting);
  const available = `${directory} has room for ${Math.floor(free / MiB)} MiB`;
  if (largeBytes < minLargeBytes) {
    throw new Error(
      `${available}, and the demo needs at least ${(2 * (overhead + minLargeBytes)) / MiB} MiB.\n` +
        "In a container /dev/shm is often 64 MB: start it with --shm-size=3g (docker, podman),\n" +
        "or choose a larger memory file system: bun demo --directory /path/to/tmpfs",
    );
  }
  const size = { capacity: overhead + largeBytes, largeBytes };
  if (largeBytes === maxLargeBytes) return size;
  const warning = `${available}: the large object will be ${largeBytes / MiB} MiB, not ${maxLargeBytes / MiB} MiB.`;
  return { ...size, warning };
}
