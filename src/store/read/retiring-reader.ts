import { now, startUserTimeout } from "../../base/clock.ts";
import { RetiredError } from "../../base/errors.ts";
import { type FailRetired, retiredBuffers } from "../../base/retired.ts";
import type { ViewFields } from "../../codec/classes/serializers.ts";
import { detachAfterIo } from "../../native/after-io.ts";
import type { Segment } from "../../native/segment.ts";
import type { ObjectCodec, ValueWithBuffers } from "../../object/object-codec.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { type Weak, weakRef } from "../../runtime/collector.ts";
import { mayIoOutliveDetach } from "../../runtime/ffi.ts";
import type { WaitOptions } from "../wait/wait-options.ts";
import type { PendingReads } from "./pending-reads.ts";
import { type Absent, type Found, ReadMode, type Spilled } from "./read-mode.ts";
import type { Resolver } from "./resolver.ts";

/** What must be disabled in one version. It is held weakly, so that a garbage collection can still release it sooner. */
interface Version {
  /** Retains nothing. */
  readonly ref: ObjectRef;
  readonly buffers: readonly HeldBuffer[];
  readonly fields: readonly (readonly [holder: Weak<object>, names: readonly string[]])[];
  /** Infinity until the version is replaced. */
  retiresAt: number;
}

interface HeldBuffer {
  readonly buffer: Weak<ArrayBuffer>;
  readonly bytes: number;
  /** The latest version that uses it. Versions retire in order, so a shared part goes with that one. */
  owner: Version;
}

interface Readers {
  readonly segment: Segment;
  readonly codec: ObjectCodec;
  readonly pendingReads: PendingReads;
}

/** Keeps a `Current` or `Follower` alive while its views are, so that it still notices their replacement. */
const watchers = new WeakMap<object, object | undefined>();
const dropped = new FinalizationRegistry<() => void>(forget => forget());

/** Reads the versions of one name, and retires each some time after it was replaced. */
export class RetiringReader {
  readonly #readers: Readers;
  readonly #resolver: Resolver;
  readonly #retireAfterMs: number;
  readonly #fail: FailRetired;
  readonly #held = new WeakMap<ArrayBuffer, HeldBuffer>();
  /** Weak, because pending timers keep this reader alive. */
  #watcher: Weak<object> | undefined;
  #latest: Version | undefined;
  /** Oldest first. */
  readonly #replaced = new Set<Version>();
  #replacedBytes = 0;

  /** `resolver` must be private, and have no other user. */
  constructor(readers: Readers, resolver: Resolver, name: string, retireAfterMs: number) {
    this.#readers = readers;
    this.#resolver = resolver;
    this.#retireAfterMs = retireAfterMs;
    this.#fail = failureOf(readers.segment.name, name, retireAfterMs);
    const weak = weakRef(this);
    const { retiring } = readers.segment;
    retiring.add(weak);
    dropped.register(this, Set.prototype.delete.bind(retiring, weak));
  }

  /** Includes the latest version if it has been replaced, which the governor may find out before the watcher does. */
  get retiringBytes(): number {
    if (this.#latest === undefined || this.#watcher === undefined) return this.#replacedBytes;
    const isCurrent = this.#readers.segment.byRef.isBound(this.#latest.ref) === 1;
    return this.#replacedBytes + (isCurrent ? 0 : bytesOf(this.#latest));
  }

  setWatcher(watcher: object | undefined): void {
    this.#watcher = watcher && weakRef(watcher);
  }

  peek(ref: ObjectRef): unknown {
    return this.resolve(ref, ReadMode.BLOCKING).value;
  }

  get(ref: ObjectRef, options: WaitOptions): Promise<unknown> {
    return this.#readers.pendingReads.get(ref, options, this);
  }

  /** Like `Resolver.resolve`. A value that it finds replaces the previous one. */
  resolve(target: ObjectRef, mode: ReadMode): Found | Absent | Spilled {
    const { codec } = this.#readers;
    if (codec.busy) return codec.reentrant(() => this.resolve(target, mode));
    // Timers don't fire in a loop that never yields.
    for (const version of this.#replaced) {
      if (version.retiresAt > now()) break;
      this.#retire(version);
    }
    const fields: ViewFields[] = [];
    const found = codec.listingViewFields(fields, () => this.#resolver.resolve(target, mode));
    if ("absent" in found || "spilled" in found) return found;
    this.onReplaced();
    this.#latest = this.#adopt(target, (found as Partial<ValueWithBuffers>).buffers ?? [], fields);
    return found;
  }

  /** Starts the countdown for the version that was read last, unless it has already started. */
  onReplaced(): void {
    const version = this.#latest;
    this.#latest = undefined;
    if (version === undefined || version.buffers.length + version.fields.length === 0) return;
    version.retiresAt = now() + this.#retireAfterMs;
    this.#replaced.add(version);
    this.#replacedBytes += bytesOf(version);
    startUserTimeout(() => this.#retire(version), this.#retireAfterMs).unref();
  }

  #adopt(ref: ObjectRef, buffers: readonly ArrayBuffer[], fields: readonly ViewFields[]): Version {
    const version = {
      ref: weakCopyOf(ref),
      buffers: [] as HeldBuffer[],
      fields: fields.map(([holder, names]) => [weakRef(holder), names] as const),
      retiresAt: Infinity,
    };
    for (const used of [...buffers, ...fields.map(([holder]) => holder)]) watchers.set(used, this.#watcher?.deref());
    for (const buffer of new Set(buffers)) {
      let held = this.#held.get(buffer);
      if (held === undefined) {
        held = { buffer: weakRef(buffer), bytes: buffer.byteLength, owner: version };
        this.#held.set(buffer, held);
      } else if (this.#replaced.has(held.owner)) {
        this.#replacedBytes -= held.bytes;
      }
      held.owner = version;
      version.buffers.push(held);
    }
    return version;
  }

  #retire(version: Version): void {
    if (!this.#replaced.delete(version)) return;
    const { segment } = this.#readers;
    // A collection fails as a whole, even if later versions keep all its parts or it was small enough to be copied.
    const disabled = { get: this.#fail, set: ignore };
    for (const [weak, names] of version.fields) {
      const holder = weak.deref();
      if (holder === undefined) continue;
      watchers.delete(holder);
      for (const name of names) Reflect.defineProperty(holder, name, disabled);
    }
    for (const { buffer: weak, bytes, owner } of version.buffers) {
      if (owner !== version) continue;
      this.#replacedBytes -= bytes;
      const buffer = weak.deref();
      if (buffer === undefined) continue;
      watchers.delete(buffer);
      if (buffer.detached) continue;
      // As with a lease, a buffer that has I/O in flight stays valid.
      if (mayIoOutliveDetach()) detachAfterIo(segment, buffer);
      else if (!segment.detachAndRelease(buffer)) continue;
      retiredBuffers.set(buffer, this.#fail);
    }
    // If this call fails, a later call or the notifier thread frees the memory.
    segment.core.plasmid_finish_releases(segment.at);
  }
}

function bytesOf({ buffers }: Version): number {
  return buffers.reduce((sum, { bytes }) => sum + bytes, 0);
}

function ignore(): void {}

// Not a closure of the reader, because retired values must not keep the store alive.
function failureOf(store: string, name: string, retireAfterMs: number): FailRetired {
  return () => {
    const what = `this version was retired ${retireAfterMs} ms after its replacement, as the option retireAfter requests`;
    throw new RetiredError(what, { store, object: JSON.stringify(name) });
  };
}
