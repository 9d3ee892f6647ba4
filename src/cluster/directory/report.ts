import { type ClusterNode, readNode } from "./node.ts";

/** The fields of the directory's `head` that nodes read. See "The cluster directory" in docs/internals/format.md. */
export interface Head {
  /** Changes whenever the directory has lost its data. */
  readonly origin: string;
  /** Rises with every change. A lower value with the same origin means that Redis has restarted from older data. */
  readonly version: number;
  /** Number of members that have yet to rewrite their names. */
  readonly awaited: number;
  /** Former members whose fields have yet to be deleted. */
  readonly garbage?: string;
  /** Number of the last membership change. */
  readonly changes: number;
  /** Changes when some node has lost a name or one of its keys. */
  readonly notices: number;
  /** Whether the directory was empty a moment ago. */
  readonly new: boolean;
  /** While the TTL of `nodes` is above `due` and at most `ttl`, no sweep is needed. */
  readonly due: number;
  readonly ttl: number;
  /** Set if a suspect can be expelled by any node that has been in contact with the directory for this long. */
  readonly steady?: number;
}

/** A member of the cluster, or a notice that it is gone. */
export interface MemberEntry {
  readonly id: string;
  /** Undefined if the member is gone, or its record is invalid. */
  readonly node: ClusterNode | undefined;
  /** The member's node timeout in milliseconds. */
  readonly timeoutMs: number;
  readonly gone: "left" | "died" | undefined;
  /** Whether the entry only stands in for a node that has not registered since the directory lost its data. */
  readonly isPlaceholder: boolean;
  /** The entry as the directory stores it. */
  readonly text: string;
}

/** The directory's reply to a registration or a renewal. */
export interface Report {
  readonly head: Head;
  readonly changes: readonly MemberEntry[];
  /** All members. Sent only at a registration, or if the node has missed too many changes. */
  readonly members: readonly MemberEntry[] | undefined;
  /** The first batch of the names that other nodes have taken over, as "VERSION NAME". */
  readonly lost: readonly string[];
  /** Milliseconds until the next sweep, if this call ran one. */
  readonly sweepInMs: number | undefined;
  /** The cluster time. */
  readonly time: number;
}

function readEntry(text: string): MemberEntry {
  const { id, record, timeout: timeoutMs, gone, awaited, fence } = JSON.parse(text);
  const node = readNode(record);
  const isPlaceholder = awaited === true && !fence;
  return { id, node: node?.id === id ? node : undefined, timeoutMs, gone, isPlaceholder, text };
}

/** What `report` in membership.lua returns. */
type Reply = [head: string, changes: string[], members: string[], lost: string[], sweepInMs: number, time: number];

export function readReport(reply: unknown): Report {
  const [head, changes, members, lost, sweepInMs, time] = reply as Reply;
  return {
    head: JSON.parse(head),
    changes: changes.map(readEntry),
    members: members.length === 0 ? undefined : members.map(readEntry),
    lost,
    sweepInMs: sweepInMs < 0 ? undefined : sweepInMs,
    time,
  };
}
