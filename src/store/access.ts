/**
 * What the layers above may do with a store besides calling its public methods: one interface per role.
 * `spec/layers.spec.ts` checks that they never touch `Store.internals`.
 */

import type { Governor } from "../gc/governor.ts";
import type { Segment } from "../native/segment.ts";
import type { ObjectCodec } from "../object/object-codec.ts";
import type { ObjectDecoder } from "../object/object-decoder.ts";
import type { ObjectEncoder } from "../object/object-encoder.ts";
import type { ObjectRef } from "../object/ref.ts";
import type { Inspector } from "./admin/inspector.ts";
import type { Maintenance } from "./admin/maintenance.ts";
import type { ClusterNames } from "./cluster-client/cluster-names.ts";
import type { LockFreeNodeAccess, NodeAccess } from "./cluster-node/node-access.ts";
import type { StoreInternals } from "./internals.ts";
import type { PendingReads } from "./read/pending-reads.ts";
import type { Resolver } from "./read/resolver.ts";
import type { SpilledObjects } from "./read/spilled-objects.ts";
import type { Refs } from "./refs.ts";
import type { SharedStructures } from "./shared/structures.ts";
import type { SpaceReclaimer } from "./space/space-reclaimer.ts";
import type { Store } from "./store.ts";
import type { Updater } from "./update/updater.ts";
import type { LockGate } from "./wait/lock-gate.ts";
import type { WaitQueue } from "./wait/wait-queue.ts";
import type { CachedObjects } from "./write/cached-objects.ts";
import type { Drafts } from "./write/drafts.ts";
import type { ObjectWriter } from "./write/object-writer.ts";
import type { PendingObjects } from "./write/pending-objects.ts";
import type { Writer } from "./write/writer.ts";

/**
 * The store type for background work. Such work has no caller to report a LockTimeoutError to, so this type lacks the
 * operations that can throw one. To use those, it must borrow the whole `Store` from `gateOf`.
 */
export type GatedStore = Pick<Store, "name" | "closed" | "wait">;

const partsOf = (store: GatedStore): StoreInternals => (store as Store).internals;

export function storeOfRef(ref: ObjectRef): Store | undefined {
  return (ref.home as StoreInternals | null)?.store as Store | undefined;
}

/** Postpones and repeats work while a stopped process holds the store's lock. */
export function gateOf(store: GatedStore): LockGate<Store> {
  return partsOf(store).lock as LockGate<Store>;
}

export type LockFreeRefs = Pick<
  Refs,
  "borrow" | "borrowAt" | "parse" | "adopt" | "bare" | "retain" | "forget" | "release" | "isNode"
>;
export type RefAccess = LockFreeRefs &
  Pick<Refs, "bind" | "tryBind" | "hold" | "tryHold" | "lookUp" | "localRef" | "originOf">;

/** Creates, retains and releases refs. */
export function refsOf(store: Store): RefAccess;
export function refsOf(store: GatedStore): LockFreeRefs;
export function refsOf(store: GatedStore): RefAccess {
  return partsOf(store).refs;
}

/** Creates objects in advance, and fulfils or fails them. */
export function pendingOf(store: Store): PendingObjects;
export function pendingOf(store: GatedStore): Pick<PendingObjects, "isPending" | "stateOf" | "fail">;
export function pendingOf(store: GatedStore): PendingObjects {
  return partsOf(store).pending;
}

export interface ValueAccess {
  readonly codec: Pick<
    ObjectCodec,
    "preserve" | "decodeInline" | "decodeMessage" | "importWith" | "busy" | "reentrant"
  > & {
    readonly encoder: Pick<ObjectEncoder, "encodeCopy" | "withEncoded" | "withEncodedForCall">;
    readonly decoder: Pick<
      ObjectDecoder,
      "recording" | "withLongMessages" | "decodeWith" | "disallowUserCode" | "resolveOptions"
    >;
  };
  readonly writer: Pick<Writer, "putAsync" | "putWhenFits" | "tryPut" | "requestedBytes" | "queues">;
  readonly objectWriter: Pick<ObjectWriter, "tryWriteSmall">;
  readonly drafts: Pick<Drafts, "allocateBytes" | "allocateMessageAsync">;
  readonly updater: Pick<Updater, "turnFor" | "put" | "updateAsync">;
  readonly resolver: Pick<Resolver, "resolve" | "peekSmall" | "copyOf" | "resolveVersion">;
  cachedObjects(): CachedObjects;
}

/** Encodes, puts and reads values in ways that `Store` does not offer. */
export function valuesOf(store: Store): ValueAccess {
  return partsOf(store);
}

/** Opens the mutable shared memory of locks, channels and caches, which call the core themselves. */
export function structuresOf(store: Store): SharedStructures {
  return partsOf(store).structures;
}

/** Lists and describes objects and their holders. */
export function inspectorOf(store: Store): Inspector {
  return partsOf(store).inspector;
}

/** Reaps, evicts and verifies, and takes the role of the store's server. */
export function maintenanceOf(store: Store): Maintenance {
  return partsOf(store).maintenance;
}

export interface Attachment {
  readonly segment: Pick<Segment, "directory" | "spills" | "capacityMiB">;
  readonly gc: Pick<Governor, "mode" | "onRequest" | "collectAll">;
  readonly waits: Pick<WaitQueue, "poll" | "pollingOption" | "usesPoller">;
  readonly pendingReads: Pick<PendingReads, "beforeBlocking" | "isReading" | "retry">;
  readonly reclaimer: Pick<SpaceReclaimer, "progress" | "overflow" | "reuse">;
  readonly spilled: Pick<SpilledObjects, "copyWhenFull" | "readsFromDisk">;
  clusterNames: ClusterNames | undefined;
  staysOpen: boolean;
}

/** The settings and hooks of this process's attachment to the store. */
export function attachmentOf(store: GatedStore): Attachment {
  return partsOf(store);
}

/** Moves objects between the nodes of a cluster. Only a node's server uses it. */
export function nodeAccessOf(store: Store): NodeAccess;
export function nodeAccessOf(store: GatedStore): LockFreeNodeAccess;
export function nodeAccessOf(store: GatedStore): NodeAccess {
  return partsOf(store).node;
}
