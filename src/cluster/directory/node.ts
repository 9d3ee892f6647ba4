import { isCount } from "../../base/arguments.ts";
import { InvalidArgumentError } from "../../base/errors.ts";

/** A node's record in the cluster directory. */
export interface ClusterNode {
  /** 16 hex digits, fixed for the lifetime of the node's store. */
  readonly id: string;
  /** A random string that changes each time the node's server starts. */
  readonly epoch: string;
  /** Display name. */
  readonly name: string;
  /** The URL of the node's server: `http://host:port` or `https://host:port`. */
  readonly address: string;
  /** Version of the node-to-node protocol. */
  readonly version: number;
  /** The size of the store in bytes. */
  readonly capacity: number;
  /** Bytes used by objects. */
  readonly used: number;
}

/** Returns the name of the first invalid field, if any. */
function invalidField(node: Partial<Record<keyof ClusterNode, unknown>>): keyof ClusterNode | undefined {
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

/** Whether an address is a bare HTTP(S) origin. A node must not direct its peers to a path or supply credentials. */
function isOrigin(address: string): boolean {
  if (address.length > 300 || !/^https?:/.test(address) || !URL.canParse(address)) return false;
  const { href, origin } = new URL(address);
  return href === `${origin}/`;
}

/** @throws InvalidArgumentError if a field is invalid */
export function checkNode(node: ClusterNode): ClusterNode {
  const invalid = invalidField(node);
  if (invalid === undefined) return node;
  throw new InvalidArgumentError(`the node's ${invalid} is not valid: ${JSON.stringify(node[invalid])}`);
}

export function writeNode({ id, epoch, name, address, version, capacity, used }: ClusterNode): string {
  return JSON.stringify({ id, epoch, name, address, version, capacity, used });
}

/** Parses another node's record. Returns undefined if it is invalid, as one from a later version may be. */
export function readNode(text: unknown): ClusterNode | undefined {
  let node: ClusterNode | null;
  try {
    node = JSON.parse(text as string);
  } catch {
    return undefined;
  }
  if (typeof node !== "object" || node === null || invalidField(node) !== undefined) return undefined;
  const { id, epoch, name, address, version, capacity, used } = node;
  return { id, epoch, name, address, version, capacity, used };
}
