/** The parts of the server's responses that the page uses. */
import type { Preview } from "../../preview/types.ts";

export interface StoreSummary {
  name: string;
  /** Whether the store belongs to a cluster. */
  isNode: boolean;
  /** Whether the server runs task workers for the store. */
  hasTasks: boolean;
}

export interface TaskReport {
  waiting: number;
  running: number;
  done: number;
  failed: number;
  workers: { pid: number; tasks: number; finished: number; rss: number }[];
  tasks: { task: string; state: string; pid: number }[];
  actors: { type: string; name?: string; pid: number; calls: number; restarts: number; isOutdated: boolean }[];
}

export interface ClusterNode {
  id: string;
  name: string;
  address: string;
  capacity: number;
  used: number;
  isSelf: boolean;
  /** How many of the local server's objects this node refers to or has copied. */
  references: number;
  sentBytes: number;
  receivedBytes: number;
}

export interface Cluster {
  isDirectoryAvailable: boolean;
  nodes: ClusterNode[];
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
  diskBytes: number;
  spillFolders: number;
  sealedTotal: number;
  evictedTotal: number;
  freedTotal: number;
  spilledTotal: number;
  restoredTotal: number;
}

export interface Usage {
  kind: "lease" | "handle" | "draft" | "pin" | "containment" | "cache";
  bytes: number;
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

export interface ObjectRow {
  ref: string;
  name?: string;
  structure?: StructureName;
  state: string;
  bytes: number;
  extent: number;
  made: string;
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
}

export interface ObjectDetails {
  object: ObjectRow & { site?: string };
  holders: { pid: number; kind: string; count: number }[];
  contains: Related[];
  containedIn: Related[];
  value: Preview;
}

export interface Process {
  pid: number;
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
}

export interface StoreEvent {
  kind: string;
  ref?: string;
  name?: string;
  structure?: StructureName;
  bytes?: number;
  pid?: number;
  time?: string;
  /** For a `gap` event, the number of missed events. */
  missed?: number;
}
