import type { Retirement } from "../base/arrays/retired.ts";
import { attempt } from "../base/attempt.ts";
import { InvalidArgumentError, StoreClosedError, StoreDestroyedError } from "../base/errors.ts";
import { Governor } from "../gc/governor.ts";
import type { GcMode } from "../gc/policy.ts";
import type { PinName } from "../native/ref-id.ts";
import type { Segment } from "../native/segment.ts";
import type { CodecSettings } from "../object/codec-settings.ts";
import type { EncodedValue, ValueHome } from "../object/item.ts";
import { releaseRef } from "../object/lease-rows.ts";
import { ObjectCodec } from "../object/object-codec.ts";
import { addLocation } from "../object/parts.ts";
import { type ExportOptions, isRefText, type ObjectRef, type Origin, weakCopyOf } from "../object/ref.ts";
import { forgetStore } from "./admin/dropped-stores.ts";
import type { Inspector } from "./admin/inspector.ts";
import type { Maintenance } from "./admin/maintenance.ts";
import type { ClusterNames } from "./cluster-client/cluster-names.ts";
import type { NodeAccess } from "./cluster-node/node-access.ts";
import { PendingReads } from "./read/pending-reads.ts";
import { Resolver } from "./read/resolver.ts";
import type { RetiringReader } from "./read/retiring-reader.ts";
import { SpilledObjects } from "./read/spilled-objects.ts";
import { Refs } from "./refs.ts";
import { SharedStructures } from "./shared/structures.ts";
import { SpaceReclaimer, type SpaceSettings } from "./space/space-reclaimer.ts";
import type { Target } from "./target.ts";
import type { Updater } from "./update/updater.ts";
import { LockGate } from "./wait/lock-gate.ts";
import { poller } from "./wait/poller.ts";
import { Readiness } from "./wait/readiness.ts";
import { WaitQueue } from "./wait/wait-queue.ts";
import { WakeLoop } from "./wait/wake-loop.ts";
import { CachedObjects } from "./write/cached-objects.ts";
import { Drafts } from "./write/drafts.ts";
import { Exports } from "./write/exports.ts";
import { ObjectWriter } from "./write/object-writer.ts";
import { PendingObjects } from "./write/pending-objects.ts";
import { Writer } from "./write/writer.ts";

export interface StoreSettings extends SpaceSettings {
  readonly codec: CodecSettings;
  readonly gc: GcMode;
  readonly polling: boolean;
}

/** The components of one Store. The layers above use them through `access.ts`. */
export class StoreInternals implements ValueHome {
  readonly name: string;
  closed = false;
  /** The public Store. Refs point to it through this field, so it is not garbage collected while a ref is alive. */
  readonly store: object;
  readonly segment: Segment;
  readonly codec: ObjectCodec;
  readonly refs: Refs;
  readonly spilled: SpilledObjects;
  readonly resolver: Resolver;
  readonly pendingReads: PendingReads;
  readonly writer: Writer;
  readonly objectWriter: ObjectWriter;
  readonly pending: PendingObjects;
  readonly drafts: Drafts;
  readonly exports: Exports;
  readonly lock: LockGate;
  readonly waits: WaitQueue;
  readonly reclaimer: SpaceReclaimer;
  readonly gc: Governor;
  /** Set if the store was opened through a connection to a cluster node. */
  clusterNames: ClusterNames | undefined;
  /** Makes `Store.close` a no-op. */
  staysOpen = false;
  readonly #wakeLoop: WakeLoop;
  #inspector: Inspector | undefined;
  #node: NodeAccess | undefined;
  #structures: SharedStructures | undefined;
  #updater: Updater | undefined;

  constructor(store: object, segment: Segment, settings: StoreSettings) {
    this.name = segment.name;
    this.store = store;
    this.segment = segment;
    this.codec = new ObjectCodec(segment, this, settings.codec);
    this.refs = new Refs(segment, this);
    this.lock = new LockGate(segment, store);
    this.waits = new WaitQueue(segment, this.lock, settings.polling, closed => this.#endedError(closed));
    this.gc = new Governor(segment, settings.gc);
    const { codec, refs, waits, gc } = this;
    const reclaimer = new SpaceReclaimer(segment, waits, gc, settings);
    this.reclaimer = reclaimer;
    this.spilled = new SpilledObjects(segment, codec, reclaimer);
    this.resolver = new Resolver(segment, codec, refs, this, this.spilled, gc);
    this.pendingReads = new PendingReads(segment, this.resolver, new Readiness(segment, refs), waits, gc);
    this.objectWriter = new ObjectWriter(this);
    this.writer = new Writer(segment, codec, refs, reclaimer, this.objectWriter, this.lock);
    this.pending = new PendingObjects(this, this.objectWriter);
    this.drafts = new Drafts(segment, codec, refs, reclaimer, gc);
    this.exports = new Exports(segment, refs, reclaimer);
    this.#wakeLoop = new WakeLoop(segment, waits, gc, () => this.close());
    waits.attach(this.#wakeLoop);
  }

  /** Returns `clusterNames` if a call has the option `anywhere`. @throws InvalidArgumentError without a cluster */
  clusterNamesFor(options: { anywhere?: boolean } | undefined): ClusterNames | undefined {
    if (!options?.anywhere) return undefined;
    if (this.clusterNames === undefined)
      throw new InvalidArgumentError(
        "`anywhere` needs a connection to a cluster",
        { store: this.name },
        'use the store of connect() from "plasmid-store/cluster", or of Pool.connect()',
      );
    return this.clusterNames;
  }

  // These are loaded on first use, because few programs need them.

  get inspector(): Inspector {
    if (this.#inspector !== undefined) return this.#inspector;
    const { Inspector } = require("./admin/inspector.ts") as typeof import("./admin/inspector.ts");
    this.#inspector = new Inspector(this.segment, this.refs, this.codec);
    return this.#inspector;
  }

  get maintenance(): Maintenance {
    const { Maintenance } = require("./admin/maintenance.ts") as typeof import("./admin/maintenance.ts");
    return new Maintenance(this.segment, this.refs, this.codec);
  }

  get node(): NodeAccess {
    this.#node ??= new (
      require("./cluster-node/node-access.ts") as typeof import("./cluster-node/node-access.ts")
    ).NodeAccess(this);
    return this.#node;
  }

  get updater(): Updater {
    this.#updater ??= new (require("./update/updater.ts") as typeof import("./update/updater.ts")).Updater(this);
    return this.#updater;
  }

  /** Access to the mutable shared memory in which locks, channels and caches keep their state. */
  get structures(): SharedStructures {
    this.#structures ??= new SharedStructures(this.segment, this.codec, this.refs, this.waits, this.reclaimer);
    return this.#structures;
  }

  /** Creates the accessor for a cache's evictable objects. */
  cachedObjects(): CachedObjects {
    return new CachedObjects(this.segment, this.refs, this.writer);
  }

  /** Creates the reader for one `current` or `follow` with the option `retireAfter`. */
  retiringReader(name: string, retirement: Retirement): RetiringReader {
    const { RetiringReader } = require("./read/retiring-reader.ts") as typeof import("./read/retiring-reader.ts");
    const { segment, codec, refs, spilled, gc } = this;
    const resolver = new Resolver(segment, codec, refs, this, spilled, gc, true);
    return new RetiringReader(this, resolver, name, retirement);
  }

  pin(target: Target): void {
    const { pin, pinNamed } = this.segment.byRef;
    this.refs.call(target, typeof target === "string" && !isRefText(target) ? pinNamed : pin);
  }

  pinFor(target: ObjectRef, options: ExportOptions): PinName {
    return this.exports.pin(target, options);
  }

  retain(target: ObjectRef): void {
    this.refs.tryBind(target);
  }

  heldBytes(target: ObjectRef): number {
    return attempt(() => this.inspector.sizeWithContents(target)) ?? 0;
  }

  own(value: EncodedValue): ObjectRef[] {
    return this.objectWriter.own(value);
  }

  readPart(ref: ObjectRef): object {
    const value = this.resolver.peek(ref) as object;
    addLocation(value, weakCopyOf(ref));
    return value;
  }

  release(target: ObjectRef): void {
    releaseRef(this.segment, target);
  }

  originOf(target: ObjectRef): Origin | undefined {
    return this.refs.originOf(target);
  }

  close(): void {
    if (this.closed) return;
    poller.remove(this.#wakeLoop);
    this.closed = true;
    forgetStore(this.segment);
    this.gc.close();
    this.clusterNames?.close();
    this.drafts.abortAll();
    this.waits.stopListeners();
    this.#structures?.closeAll();
    this.segment.close(this.codec.inUse);
    this.resolver.clear();
    this.waits.closed();
    this.writer.queues.close(() => this.#endedError(true));
    this.#wakeLoop.close();
  }

  #endedError(closed: boolean): StoreClosedError | StoreDestroyedError {
    const context = { store: this.name };
    return closed
      ? new StoreClosedError("the store was closed during the wait", context)
      : new StoreDestroyedError("the store was destroyed during the wait", context);
  }
}
