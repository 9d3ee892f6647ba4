import { isCount } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError } from "../../base/errors.ts";

const NODE_STATES = ["active", "draining", "restarting"] as const;

/** "draining": the node is being retired. "restarting": its server has stopped, and a new one is expected. */
export type NodeState = (typeof NODE_STATES)[number];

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
  /** The release of its server. Only for display. */
  readonly release?: string | undefined;
  /** The size of the store in bytes. */
  readonly capacity: number;
  /** Bytes used by objects. */
  readonly used: number;
  /** Whether the node is in service. */
  readonly state: NodeState;
  /** A digest of where the server runs. A node with another id in the same place has replaced this one. @internal */
  readonly place?: unknown;
  /** What the task queue announces about the node, as a JSON value. The directory does not check it. @internal */
  readonly tasks?: unknown;
  /** The workers and resources in use. Unlike `tasks`, a change is not urgent. @internal */
  readonly load?: unknown;
}

/** Returns the name of the first invalid field, if any. */
function invalidField(node: Partial<Record<keyof ClusterNode, unknown>>): keyof ClusterNode | undefined {
  const { id, epoch, name, address, release, capacity, used, state } = node;
  if (typeof id !== "string" || !/^[0-9a-f]{16}$/.test(id)) return "id";
  if (typeof epoch !== "string" || !/^[\w-]{8,64}$/.test(epoch)) return "epoch";
  if (typeof name !== "string" || name.length > 255) return "name";
  if (typeof address !== "string" || !isOrigin(address)) return "address";
  if (release !== undefined && typeof release !== "string") return "release";
  if (!isCount(capacity)) return "capacity";
  if (!isCount(used)) return "used";
  if (!NODE_STATES.includes(state as NodeState)) return "state";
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

/** Copies the known fields of a record. */
function fieldsOf(node: ClusterNode): ClusterNode {
  const { id, epoch, name, address, release, capacity, used, state, place, tasks, load } = node;
  const optional = { ...(place !== undefined && { place }), ...(tasks !== undefined && { tasks }) };
  return { id, epoch, name, address, release, capacity, used, state, ...optional, ...(load !== undefined && { load }) };
}

export function writeNode(node: ClusterNode): string {
  return JSON.stringify(fieldsOf(node));
}

/** Parses another node's record. Returns undefined if it is invalid. */
export function readNode(text: unknown): ClusterNode | undefined {
  const node = attempt<ClusterNode>(() => ({ ...JSON.parse(text as string) }));
  return node !== undefined && invalidField(node) === undefined ? fieldsOf(node) : undefined;
}
