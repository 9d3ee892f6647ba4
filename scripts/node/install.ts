import { installFromNpm } from "../tools/npm.ts";

/** The first release that the package supports. */
export const FIRST_NODE = "26.0.0";
/** The addon calls V8, whose ABI is not stable. Update this for each new major version. */
export const NEWEST_NODE = "26.15.1";

export const NODE_VERSIONS: readonly string[] = [FIRST_NODE, NEWEST_NODE];

/** Downloads a version of Node.js for this machine, and returns its path. */
export function installNode(version: string = NEWEST_NODE): Promise<string> {
  return installFromNpm(`node-linux-${process.arch}`, version, "bin/node");
}
