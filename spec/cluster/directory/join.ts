import { randomBytes } from "node:crypto";
import { Directory, type DirectoryOptions } from "../../../src/cluster/directory/directory.ts";
import type { ClusterNode } from "../../../src/cluster/directory/node.ts";

/** A node that is not like any other. */
export function someNode(changes: Partial<ClusterNode> = {}): ClusterNode {
  return {
    id: randomBytes(8).toString("hex"),
    epoch: randomBytes(8).toString("hex"),
    name: "a node",
    address: "http://127.0.0.1:7420",
    version: 1,
    capacity: 1 << 30,
    used: 0,
    ...changes,
  };
}

/** Joins a cluster as another node. */
export function join(url: string, options: Partial<DirectoryOptions> = {}): Promise<Directory> {
  return Directory.connect({ url, cluster: "tests", node: someNode(), ...options });
}
