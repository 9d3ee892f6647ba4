/** The parts of the server's responses that the page uses. */
import type { ChannelSummary, Preview } from "../../preview/types.ts";

export interface ProcessId {
  pid: number;
  /** Set for a process in another pid namespace than the server's. */
  pidNamespace?: number;
}

export interface StoreSummary {
  name: string;
  /** Whether the store belongs to a cluster. */
  isNode: boolean;
  /** Whether the server runs task workers for the store. */
  hasTasks: boolean;
}

export interface Server {
  /** Changes when the server restarts. */
  run: string;
  stores: StoreSummary[];
}

type Instance = { state: string; pid: number; node?: string; note?: string };

export interface TaskReport {
  waiting: number;
  running: number;
  done: number;
  failed: number;
  cancelled: number;
  calls: (Record<"waiting" | "running" | "succeeded" | "failed" | "cancelled", number> & {
    task: string;
    medianMs: number | null;
  })[];
  groups: { type: string; actors: string[]; waiting: number; running: number }[];
  deaths: {
    type: string;
    name?: string;
    pid: number;
    node?: string;
    cause: string;
    willRestart: boolean;
    atMs: number;
  }[];
  deathCount: number;
  workers: { pid: number; tasks: number; finished: number; rss: number }[];
  tasks: { task: string; state: string; pid: number; node?: string; waitsFor?: string }[];
  node?: string;
  actors: (Instance & { type: string; name?: string; calls: number; restarts: number; isOutdated: boolean })[];
}

interface TaskRun {
  id: number;
  task: string;
  state: "running" | "done" | "failed" | "cancelled";
  pid: number;
  attempts: number;
  endMs: number | null;
  durationMs: number | null;
  /** For a failed call of a map, the position of its item. */
  index?: number;
}

export interface RecentTask extends TaskRun {
  /** The start of the message, on one line. */
  error: string | null;
  thrown?: string;
  hasLog: boolean;
}

export interface RecentTasks {
  tasks: RecentTask[];
  failures: RecentTask[];
}

export interface TaskDetails extends TaskRun {
  error: { message: string; stack: string | null } | null;
  log: { printed: string; isError: boolean }[];
  isLogTruncated: boolean;
  isActor?: true;
}

export interface ClusterNode {
  id: string;
  name: string;
  address: string;
  capacity: number;
  used: number;
  state: string;
  isSelf: boolean;
  /** How many of the local server's objects this node refers to or has copied. */
  references: number;
  sentBytes: number;
  receivedBytes: number;
  workers?: { used: number | null; total: number };
  resources?: Record<string, ClusterNode["workers"]>;
}

export interface Cluster {
  isDirectoryAvailable: boolean;
  nodes: ClusterNode[];
  deadNodes: { name: string; address: string; diedAt: number }[];
  fetches: {
    waiting: number;
    running: number;
    bytesRunning: number;
    fetched: number;
    fetchedBytes: number;
    failed: number;
  };
}

export interface Stats {
  capacity: number;
  used: number;
  largest: number;
  objects: number;
  maxObjects: number;
  clients: number;
  spilled: number;
  spilledBytes: number;
  spillDirectories: number;
}

/** A store's metrics at one point in time. */
export interface Sample {
  /** Unix time in milliseconds, on the server's clock. */
  time: number;
  capacity: number;
  used: number;
  diskBytes: number;
  sealedTotal: number;
  evictedTotal: number;
  spilledTotal: number;
  restoredTotal: number;
  /** Bytes by kind of hold. An object can count under several kinds, but only once under each. */
  held: Record<"lease" | "handle" | "pin" | "containment" | "cache", number>;
  cache?: CacheCounters;
}

export interface History {
  intervalMs: number;
  samples: Sample[];
  current: Sample;
}

export type CacheCounters = Record<"hits" | "misses" | "stale" | "runs" | "errors", number>;

export interface CacheStats {
  total: CacheCounters;
  processes: (CacheCounters & ProcessId)[];
  entries: number;
  evicted: number;
  bytes: number;
  capacity: number;
}

export type CacheSummary = { name: string; store: string; isServed: boolean } & (CacheStats | { error: string });

export interface CacheList {
  caches: CacheSummary[];
  omitted: number;
}

export interface CacheEntry {
  /** Null if the cache stores the entry under a hash. */
  key: string | null;
  namespaces: string[];
  isError: boolean;
  ref: string;
  bytes: number;
  createdAt: string;
}

export interface ChannelMessage {
  state: "ready" | "running" | "delayed";
  attempts: number;
  ageMs: number;
  delayMs: number;
  bytes: number;
  /** Set for a dead letter. */
  failure?: { source: string; attempts: number; error?: string; stack?: string; at?: string };
  value: Preview;
}

export interface ChannelDetails {
  channel: ChannelSummary;
  messages: ChannelMessage[];
}

export interface CounterRow {
  name: string;
  value: string;
  ref: string;
}

/** The heap divided into equal parts, in address order. */
export interface HeapMap {
  partBytes: number;
  /** Bytes of held (`kept`) and evictable (`cache`) objects in each part. */
  kept: number[];
  cache: number[];
}

/** Identifies a shared structure, such as a lock or a channel. */
export interface StructureName {
  kind: string;
  name: string;
}

export interface ObjectRow extends Related {
  state: string;
  bytes: number;
  /** The size of the parts that a version of a collection shares with others. */
  partBytes?: number;
  /** In a listing, the collection whose size includes this object. */
  partOf?: string;
  createdAt: string;
  pins: number;
  contained: number;
  references: number;
  leases: number;
  handles: number;
  creator: number;
}

export interface ObjectPage {
  objects: ObjectRow[];
  cursor: string | null;
}

export interface Related {
  ref: string;
  name?: string;
  structure?: StructureName;
  /** Set in the preview of a cache's entry. */
  entry?: Pick<CacheEntry, "key" | "namespaces" | "isError">;
}

export interface ObjectDetails {
  object: ObjectRow & { site?: string; creatorNamespace?: number; isCopy?: true; hasPartsInMemory?: true };
  holders: (ProcessId & { kind: string; count: number })[];
  contains: Related[];
  containedIn: Related[];
  value: Preview;
}

export interface Process extends ProcessId {
  /** Null if unknown. */
  command: string | null;
  isServer: boolean;
  waitsFor: ("object" | "space" | "event")[];
  leasedCount: number;
  leasedBytes: number;
  handledCount: number;
  handledBytes: number;
  draftCount: number;
  draftBytes: number;
  /** Absent if the process has closed the store meanwhile. */
  forcedCollections?: number;
  forcedCollectionMs?: number;
  forcedYoungCollections?: number;
  forcedYoungCollectionMs?: number;
}

export interface MemoryReport {
  /** Bytes by kind of hold. */
  held: Sample["held"] & { draft: number };
  groups: (({ prefix: string } | { kind: string }) & { count: number; bytes: number; pinnedBytes: number })[];
  /** The pinned objects that each process has created, largest first. */
  pinnedByCreator: (ProcessId & { count: number; bytes: number })[];
}

export interface StoreEvent extends Partial<Related>, Partial<ProcessId> {
  kind: string;
  bytes?: number;
  time?: string;
  /** For a `gap` event, the number of missed events. */
  missed?: number;
  isInternal?: true;
}
