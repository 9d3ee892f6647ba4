import { isCount } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";

/** A node of the cluster, as it describes itself to the others. */
export interface ClusterNode {
  /** 16 hex digits, which the node's store keeps for life. */
  readonly id: string;
  /** A random text for each start of the node's server. */
  readonly epoch: string;
  /** A name for people. */
  readonly name: string;
  /** The URL of the node's server: `http://host:port` or `https://host:port`. */
  readonly address: string;
  /** The version of the protocol between nodes. */
  readonly version: number;
  /** The size of the store in bytes. */
  readonly capacity: number;
  /** The bytes of it that objects take. */
  readonly used: number;
}

/** Returns the field of a node that is wrong, or undefined. */
function wrongField(node: Partial<Record<keyof ClusterNode, unknown>>): keyof ClusterNode | undefined {
  const { id, epoch, name, address, version, capacity, used } = node;
  if (typeof id !== "string" || !/^[0-9a-f]{16}$/.test(id)) return "id";
  if (typeof epoch !== "string" || !/^[\w-]{8,64}$/.test(epoch)) return "epoch";
  if (typeof name !== "string" || name.length > 255) return "name";
  if (typeof address !== "string" || !isOrigin(address)) return "address";
  if (!isCount(version)) return "version";
  if (!isCount(capacity)) return "capacity";
  if (!isCount(used)) return "used";
  return undefined;
}

/** An address is a server's origin, so that no node can send another one to a path, or give it a password. */
function isOrigin(address: string): boolean {
  if (address.length > 300 || !/^https?:/.test(address) || !URL.canParse(address)) return false;
  const { href, origin } = new URL(address);
  return href === `${origin}/`;
}

/** @throws InvalidArgumentError if the node cannot be described to others */
export function checkNode(node: ClusterNode): ClusterNode {
  const wrong = wrongField(node);
  if (wrong === undefined) return node;
  throw new InvalidArgumentError(`the node's ${wrong} is not valid: ${JSON.stringify(node[wrong])}`);
}

export function writeNode({ id, epoch, name, address, version, capacity, used }: ClusterNode): string {
  return JSON.stringify({ id, epoch, name, address, version, capacity, used });
}

/** Reads what another node wrote. Returns undefined if it is no valid description: a later version may write another one. */
export function readNode(text: unknown): ClusterNode | undefined {
  let node: ClusterNode | null;
  try {
    node = JSON.parse(text as string);
  } catch {
    return undefined;
  }
  if (typeof node !== "object" || node === null || wrongField(node) !== undefined) return undefined;
  const { id, epoch, name, address, version, capacity, used } = node;
  return { id, epoch, name, address, version, capacity, used };
}
