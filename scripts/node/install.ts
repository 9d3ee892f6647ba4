import { installFromNpm } from "../tools/npm.ts";

/** The first release that the package supports. Its streams treat detached buffers differently from later ones. */
export const FIRST_NODE = "24.0.0";
/** A release of the oldest major version that the package supports. */
export const OLDEST_NODE = "24.24.0";
/** The addon calls V8, whose ABI is not stable. Update this for each new major version. */
export const NEWEST_NODE = "26.15.1";

export const NODE_VERSIONS: readonly string[] = [OLDEST_NODE, NEWEST_NODE];

/** Downloads a version of Node.js for this machine, and returns its path. */
export function installNode(version: string = OLDEST_NODE): Promise<string> {
  return installFromNpm(`node-linux-${process.arch}`, version, "bin/node");
}
