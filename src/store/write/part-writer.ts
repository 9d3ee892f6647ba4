import { type Eager, runEagerly } from "../../base/async/eager.ts";
import { TIME_SLICE_MS } from "../../base/async/steps.ts";
import { TimeSlice } from "../../base/async/time-slice.ts";
import { Encoder } from "../../codec/index.ts";
import { enclose, envelopeOf } from "../../codec/wire/envelope.ts";
import { Gathered, Part, type PartTarget, type Steps, Substitute, type Wait } from "../../codec/wire/parts.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import { lacksRoom } from "../../native/failure.ts";
import { Home } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { BareRef } from "../../object/bare-ref.ts";
import { privateCopy } from "../../object/encoded.ts";
import { type EncodedObject, type EncodedValue, Items, payloadBytes } from "../../object/item.ts";
import { BUFFER_THRESHOLD } from "../../object/object-encoder.ts";
import {
  addLocation,
  isRevocable,
  lastingLocationOf,
  locationsOf,
  releaseParts,
  shareLocations,
} from "../../object/parts.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { now } from "../../runtime/time/clock.ts";
import { holderRows } from "../admin/holders.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import { statsOf } from "../admin/stats.ts";
import { FULL_TIMEOUT_MS } from "../timeouts.ts";
import { checkSignal, OVERFLOWS, type SpaceOptions, timeoutOf } from "../wait/wait-options.ts";
import type { WriteDeps } from "./deps.ts";
import { versionBytes, warnPostponed } from "./merge-advice.ts";
import { CONDITION, holdPrevious, type PutCondition, putFailure, putItems } from "./put-condition.ts";
import type { AsyncPut } from "./put-options.ts";

const HOME = new Uint32Array(Home.size / 4);
/** From this size on, an update takes the usual path, which first lets readers release old versions. */
const FAST_UPDATE_BYTES = 2 ** 20;
/** A smaller value is never written in time slices, so that it is stored at the call however slow the machine is. */
const MIN_SLICED_BYTES = 2 ** 20;

/** Stores each part as an object. These are methods of `ObjectWriter`, which creates the `PartWriter`. */
interface ObjectSink {
  own(value: EncodedValue, keepsParts?: boolean): ObjectRef[];
  write(objects: readonly EncodedObject[]): Items;
  tryWrite(object: EncodedObject): ObjectRef | undefined;
  writeAsync(object: EncodedObject, put: AsyncPut): Eager<{ readonly ref: ObjectRef }>;
  refOf(items: Items): ObjectRef;
}

interface Request {
  readonly part: EncodedObject;
  readonly wait: Wait;
}

/**
 * Replaces the `Part`s among an encoded value's references with refs, and stores the parts that the store lacks. Parts
 * are stored before the object that contains them, and are transient, so a writer that dies in between leaves nothing.
 */
export class PartWriter {
  readonly #deps: WriteDeps;
  readonly #objects: ObjectSink;

  constructor(deps: WriteDeps, objects: ObjectSink) {
    this.#deps = deps;
    this.#objects = objects;
  }

  /** Stores the parts and adds their refs to `object.parts`, which the caller must release even on failure. */
  write(object: EncodedObject, condition?: PutCondition): void {
    using _ = holdPrevious(this.#deps.refs, condition);
    this.writeWith(object, request => this.#store(request, true), condition);
  }

  /** Like `write`, but works in time slices and waits on the event loop. */
  *writeAsync(object: EncodedObject, put: AsyncPut): Eager<void> {
    const sliceMs = versionBytes(object) < MIN_SLICED_BYTES ? Infinity : TIME_SLICE_MS;
    if (!put.keepsBuffers) {
      object.buffers = object.buffers.map(privateCopy);
      object.parts = [...object.parts!, ...this.#objects.own(object, put.keepsParts)];
    }
    const options = { signal: put.options.signal, [OVERFLOWS]: put.options[OVERFLOWS] };
    const partPut: AsyncPut = { options, deadline: put.deadline, keepsBuffers: true };
    const condition = put.options[CONDITION]?.();
    using _ = holdPrevious(this.#deps.refs, condition);
    const onLongWork = () => {
      checkSignal(put.options, this.#deps.segment.name);
      condition?.onLongWork?.();
    };
    const slice = new TimeSlice(sliceMs);
    const steps = this.#steps(object, condition);
    for (let step = steps.next(); !step.done;) {
      const request = step.value as Request | undefined;
      if (request === undefined && slice.isOver()) yield slice.yield();
      step = steps.next(request === undefined ? onLongWork() : yield* this.#storeAsync(request, partPut, onLongWork));
    }
  }

  /**
   * Replaces each part with a ref if the store has it, which is added to `retained`, and otherwise with a copy. See
   * `AsyncPut` for `keepsParts`.
   */
  own(value: EncodedValue, retained: ObjectRef[], keepsParts: boolean): void {
    const table = value.references.map((part: object) => {
      if (!(part instanceof Part) || (keepsParts && !part.sources.some(isRevocable))) return part;
      const pieces = part.split().map(piece => {
        const ref = this.#find(piece.stored);
        if (ref !== undefined) retained.push(ref);
        const own = ref ?? piece.copy();
        if (own instanceof Part) shareLocations(own.stored, piece.stored);
        return own;
      });
      return pieces.length === 1 ? pieces[0]! : new Substitute(pieces, {});
    });
    setReferences(value, table);
  }

  /** Stores the parts, calls `put`, and releases them. Waits only if there is no space for them right now. */
  writeThen<T>(object: EncodedObject, options: SpaceOptions, put: () => T | Promise<T>): T | Promise<T> {
    let result: T | Promise<T> | undefined;
    try {
      result = this.writeWith(object, ({ part }) => this.#objects.tryWrite(part) ?? null)
        ? put()
        : runEagerly(
            this.writeAsync(object, { options, deadline: now() + timeoutOf(options), keepsBuffers: false }),
          ).then(put);
      return result instanceof Promise ? result.finally(() => releaseParts(object)) : result;
    } finally {
      if (!(result instanceof Promise)) releaseParts(object);
    }
  }

  /**
   * Fast path for an update whose only refs are parts already in the store, as in most updates of a collection. It
   * takes no handles on the parts. Like a plain value, the result need not be read back, so its ref has no token.
   * Throws on a conflict, and returns undefined on any other failure, such as a part that is gone.
   */
  tryUpdate(object: EncodedObject, name: string | undefined, condition: PutCondition | undefined): BareRef | undefined {
    const { segment, refs, gc } = this.#deps;
    const { inband, buffers, flags } = object;
    if (!condition?.isUpdate || buffers.length > 0 || inband.length >= FAST_UPDATE_BYTES) return undefined;
    // On a cluster node, each part must be checked first; see `#find`.
    if (segment.core.plasmid_node(segment.at, HOME) === 1) return undefined;
    const seen = object.references.map(ref =>
      ref instanceof Part ? ref.stored && lastingLocationOf(ref.stored) : undefined,
    );
    if (seen.includes(undefined)) return undefined;
    gc.serveRequest();
    const items = new Items([{ inband, buffers, references: seen as ObjectRef[], name: object.name, flags }]);
    const code = putItems(segment, items.words, 1, condition);
    if (code === Code.CONFLICT) throw putFailure(segment, code, name);
    if (code < 0) return undefined;
    refs.forget(items.token(0));
    return refs.bare(0, items.signed, items.refAt(0));
  }

  /**
   * `store` returns undefined if a part doesn't fit, or null to make this stop and return false. A later call then starts
   * over, reusing the parts that are already stored.
   */
  writeWith(
    object: EncodedObject,
    store: (next: Request) => ObjectRef | undefined | null,
    condition?: PutCondition,
  ): boolean {
    const steps = this.#steps(object, condition);
    for (let step = steps.next(); !step.done;) {
      const request = step.value as Request | undefined;
      const ref = request === undefined ? condition?.onLongWork?.() : store(request);
      if (ref === null) return false;
      step = steps.next(ref);
    }
    return true;
  }

  // Brief and full waits use the same timeout here, because a synchronous put only waits briefly anyway.
  #store({ part, wait }: Request, blocks = false): ObjectRef | undefined {
    if (part.flags & ItemFlag.GATHER) return this.#tryGather(part, blocks);
    try {
      return wait === "none" ? this.#objects.tryWrite(part) : this.#objects.refOf(this.#objects.write([part]));
    } catch (error) {
      if (wait === "full" || !lacksRoom(error)) throw error;
      return undefined;
    }
  }

  // After a failure, the caller stores a copy in the usual way, which reclaims space or reports the error.
  #tryGather(part: EncodedObject, blocks: boolean): ObjectRef | undefined {
    const { segment, reclaimer } = this.#deps;
    if (blocks) reclaimer.reuse.collectAndWait(payloadBytes(part));
    else reclaimer.reuse.collect(payloadBytes(part));
    const items = new Items([part]);
    return putItems(segment, items.words, 1) < 0 ? undefined : this.#objects.refOf(items);
  }

  // A brief wait is extended for as long as other processes are expected to release old versions.
  *#storeAsync({ part, wait }: Request, put: AsyncPut, onLongWork: () => void): Eager<ObjectRef | undefined> {
    if (wait === "none") return this.#store({ part, wait });
    if (wait === "full") return (yield* this.#objects.writeAsync(part, put)).ref;
    for (const limit = Math.min(put.deadline, now() + FULL_TIMEOUT_MS.collecting); ;) {
      try {
        const deadline = Math.min(limit, now() + FULL_TIMEOUT_MS.usual);
        return (yield* this.#objects.writeAsync(part, { ...put, deadline })).ref;
      } catch (error) {
        if (!lacksRoom(error)) throw error;
        const isLast = now() >= limit;
        if (!this.#deps.reclaimer.reuse.expectsRelease(isLast) || isLast) return undefined;
        onLongWork();
      }
    }
  }

  *#steps(object: EncodedObject, condition: PutCondition | undefined): Steps<void> {
    // The lists may be those of an `EncodedCopy`, which can be put again.
    const table: object[] = [...object.references];
    const original = { ...object, fallback: null };
    const parts = [...object.parts!];
    object.parts = parts;
    const refs = new Map<object, ObjectRef>();
    // An in-process store has no addresses to gather from.
    const acceptsRanges = condition?.isUpdate === true && this.#deps.segment.core.host === undefined;
    const target = this.#targetFor(original, refs, parts, acceptsRanges, () => {
      if (object.fallback !== null) object.fallback = original;
      return object.fallback !== null;
    });
    for (const [i, part] of table.entries()) {
      if (!(part instanceof Part)) continue;
      const value = part.stored && target.hold(part.stored) ? part.stored : yield* part.store(target);
      table[i] =
        value instanceof Substitute
          ? new Substitute(
              value.values.map(each => refs.get(each)!),
              value.properties,
            )
          : refs.get(value)!;
    }
    setReferences(object, table);
  }

  #targetFor(
    object: EncodedObject,
    refs: Map<object, ObjectRef>,
    parts: ObjectRef[],
    acceptsRanges: boolean,
    allowsOptional: () => boolean,
  ): PartTarget {
    const keep = (value: object, ref: ObjectRef | undefined) => {
      if (ref !== undefined) refs.set(value, ref);
      if (ref !== undefined) parts.push(ref);
      return ref !== undefined;
    };
    const hold = (value: object) => refs.has(value) || keep(value, this.#find(value));
    const encode = (value: object) => this.#encode(value);
    return {
      acceptsRanges,
      hold,
      allowsOptional,
      onPostponed: () => warnPostponed(this.#deps.segment, object),
      room: () => roomIn(this.#deps.segment),
      *put(value, wait) {
        if (hold(value)) return true;
        const ref = (yield { part: encode(value), wait } satisfies Request) as ObjectRef | undefined;
        if (ref !== undefined) addLocation(value, weakCopyOf(ref));
        return keep(value, ref);
      },
      release(value) {
        refs.get(value)![Symbol.dispose]();
        refs.delete(value);
      },
    };
  }

  /** Returns a ref to an object of this store that has the value, in memory or on disk. */
  #find(value: object): ObjectRef | undefined {
    for (const location of locationsOf(value)) {
      const ref = this.#deps.refs.tryHold(location);
      if (ref === undefined) continue;
      // The copy of another node's part may have been evicted, and that node may be gone by now.
      if (this.#deps.segment.byRef.state(ref) !== Code.NOT_SEALED && !this.#isStray(ref)) return ref;
      ref[Symbol.dispose]();
    }
    return undefined;
  }

  // Whether `ref` is an unused copy of a remote part. Such a copy doesn't retain the original, so the home node may
  // have removed it, and other nodes could then not fetch it.
  #isStray(ref: ObjectRef): boolean {
    const { core, at } = this.#deps.segment;
    if (core.plasmid_node(at, HOME) !== 1) return false;
    const code = this.#deps.segment.byRef.homeOf(ref, HOME);
    if (code >= 0 && HOME[0] === 0 && HOME[1] === 0) return false;
    const info = objectInfoOf(this.#deps.segment, ref);
    return info === undefined || info.leases + info.contained === 0;
  }

  #encode(value: object): EncodedObject {
    if (this.#deps.codec.busy) return this.#deps.codec.reentrant(() => this.#encode(value));
    const object = this.#deps.codec.encoder.encode(value, ItemFlag.TRANSIENT);
    object.inband = enclose(object.inband.subarray(envelopeOf(object.inband)?.start), [], true);
    if (object.buffers.some(buffer => buffer instanceof Gathered)) object.flags |= ItemFlag.GATHER;
    return object;
  }
}

function roomIn(segment: Segment): number {
  const { capacity, used, quota, charged } = statsOf(segment);
  // Row 0 is not a process: its `draft` field has the totals of the evictable objects.
  return Math.min(capacity - used, quota > 0 ? quota - charged : Infinity) + holderRows(segment)[0]!.draft.bytes;
}

/** With a `Substitute`, re-encodes the object. That works from the message, as the caller's value may have changed. */
function setReferences(object: EncodedValue, table: readonly object[]): void {
  object.references = table as ObjectRef[];
  if (!table.some(ref => ref instanceof Substitute)) return;
  const { SubstitutingDecoder } =
    require("../../collections/versions/flatten.ts") as typeof import("../../collections/versions/flatten.ts");
  const encoder = new Encoder({ bufferThreshold: BUFFER_THRESHOLD, acceptReferences: true });
  const message = encoder.encode(new SubstitutingDecoder().decode(object.inband, object.buffers, table));
  const replaced = envelopeOf(object.inband)!.parts.map(i => table[i]!);
  const parts = new Set(replaced.flatMap(part => (part instanceof Substitute ? part.values : part)));
  object.references = encoder.references as ObjectRef[];
  object.buffers = encoder.buffers;
  object.inband = enclose(
    message,
    encoder.references.flatMap((ref, i) => (parts.has(ref) ? i : [])),
  );
}
