import { TIME_SLICE_MS } from "../../base/async/steps.ts";
import { TimeSlice } from "../../base/async/time-slice.ts";
import { Encoder } from "../../codec/index.ts";
import { enclose, envelopeOf } from "../../codec/wire/envelope.ts";
import { Part, type PartTarget, type Steps, Substitute, type Wait } from "../../codec/wire/parts.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import { Home } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { EncodedObject } from "../../object/item.ts";
import { BUFFER_THRESHOLD, type ObjectCodec } from "../../object/object-codec.ts";
import { addLocation, lastingLocationOf, locationsOf } from "../../object/parts.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { holderRows } from "../admin/holders.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import { statsOf } from "../admin/stats.ts";
import type { Refs } from "../refs.ts";
import { warnPostponed } from "./merge-advice.ts";

const HOME = new Uint32Array(Home.size / 4);

type Put<R> = (part: EncodedObject, wait: Wait) => R;

interface Request {
  readonly part: EncodedObject;
  readonly wait: Wait;
}

/**
 * Replaces the `Part`s among an encoded value's references with refs, and stores the parts that the store lacks. Parts
 * are stored before the object that contains them, and are transient, so a writer that dies in between leaves nothing.
 */
export class PartWriter {
  readonly #segment: Segment;
  readonly #codec: ObjectCodec;
  readonly #refs: Refs;

  constructor(segment: Segment, codec: ObjectCodec, refs: Refs) {
    this.#segment = segment;
    this.#codec = codec;
    this.#refs = refs;
  }

  /**
   * Stores the parts and adds their refs to `object.parts`, which the caller must release even on failure. `put`
   * returns undefined if a part doesn't fit, or null to make `write` stop and return false. A later call then starts
   * over, reusing the parts that are already stored.
   */
  write(object: EncodedObject, put: Put<ObjectRef | undefined | null>, onLongWork?: () => void): boolean {
    const steps = this.#steps(object);
    for (let step = steps.next(); !step.done; ) {
      const request = step.value as Request | undefined;
      const ref = request === undefined ? onLongWork?.() : put(request.part, request.wait);
      if (ref === null) return false;
      step = steps.next(ref);
    }
    return true;
  }

  /** Like `write`, but in time slices. `onLongWork` may throw to cancel it. */
  async writeAsync(
    object: EncodedObject,
    put: Put<Promise<ObjectRef | undefined>>,
    onLongWork: () => void,
  ): Promise<void> {
    const slice = new TimeSlice(TIME_SLICE_MS);
    const steps = this.#steps(object);
    for (let step = steps.next(); !step.done; ) {
      const request = step.value as Request | undefined;
      if (request === undefined && slice.isOver()) await slice.yield();
      step = steps.next(request === undefined ? onLongWork() : await put(request.part, request.wait));
    }
  }

  /**
   * Returns the last known refs of an object's parts, or undefined if the object has other refs, or a part must be
   * built or checked first. The refs don't retain the parts, so the put may find that one is gone.
   */
  lastSeen({ references }: EncodedObject): ObjectRef[] | undefined {
    if (this.#segment.core.plasmid_node(this.#segment.at, HOME) === 1) return undefined;
    const refs = references.map(ref => (ref instanceof Part ? ref.stored && lastingLocationOf(ref.stored) : undefined));
    return refs.includes(undefined) ? undefined : (refs as ObjectRef[]);
  }

  *#steps(object: EncodedObject): Steps<void> {
    // The lists may be those of a snapshot, which can be put again.
    const table: object[] = [...object.references];
    const original = { ...object, fallback: null };
    const parts = [...object.parts!];
    object.parts = parts;
    const refs = new Map<object, ObjectRef>();
    const target = this.#targetFor(original, refs, parts, () => {
      if (object.fallback !== null) object.fallback = original;
      return object.fallback !== null;
    });
    let hasSubstitute = false;
    for (const [i, part] of table.entries()) {
      if (!(part instanceof Part)) continue;
      const value = part.stored && target.hold(part.stored) ? part.stored : yield* part.store(target);
      hasSubstitute ||= value instanceof Substitute;
      table[i] =
        value instanceof Substitute
          ? new Substitute(
              value.values.map(each => refs.get(each)!),
              value.properties,
            )
          : refs.get(value)!;
    }
    if (hasSubstitute) substitute(object, table);
    else object.references = table as ObjectRef[];
  }

  #targetFor(
    object: EncodedObject,
    refs: Map<object, ObjectRef>,
    parts: ObjectRef[],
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
      hold,
      allowsOptional,
      onPostponed: () => warnPostponed(this.#segment, object),
      room: () => roomIn(this.#segment),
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
      const ref = this.#refs.tryHold(location);
      if (ref === undefined) continue;
      // The copy of another node's part may have been evicted, and that node may be gone by now.
      if (this.#segment.byRef.state(ref) !== Code.NOT_SEALED && !this.#isStray(ref)) return ref;
      ref[Symbol.dispose]();
    }
    return undefined;
  }

  // Whether `ref` is an unused copy of a remote part. Such a copy doesn't retain the original, so the home node may
  // have removed it, and other nodes could then not fetch it.
  #isStray(ref: ObjectRef): boolean {
    const { core, at } = this.#segment;
    if (core.plasmid_node(at, HOME) !== 1) return false;
    const code = this.#segment.byRef.homeOf(ref, HOME);
    if (code >= 0 && HOME[0] === 0 && HOME[1] === 0) return false;
    const info = objectInfoOf(this.#segment, ref);
    return info === undefined || info.leases + info.contained === 0;
  }

  #encode(value: object): EncodedObject {
    if (this.#codec.busy) return this.#codec.reentrant(() => this.#encode(value));
    const object = this.#codec.encode(value, ItemFlag.TRANSIENT);
    object.inband = enclose(object.inband.subarray(envelopeOf(object.inband)?.start), [], true);
    return object;
  }
}

function roomIn(segment: Segment): number {
  const { capacity, used, quota, charged } = statsOf(segment);
  // Row 0 is not a process: its `draft` field has the totals of the evictable objects.
  return Math.min(capacity - used, quota > 0 ? quota - charged : Infinity) + holderRows(segment)[0]!.draft.bytes;
}

/** Re-encodes the object with different parts. Works from the message, as the caller's value may have changed. */
function substitute(object: EncodedObject, table: readonly object[]): void {
  const { SubstitutingDecoder } =
    require("../../collections/versions/flatten.ts") as typeof import("../../collections/versions/flatten.ts");
  const encoder = new Encoder({ bufferThreshold: BUFFER_THRESHOLD, acceptReferences: true });
  const message = encoder.encode(new SubstitutingDecoder().decode(object.inband, object.buffers, table));
  const parts = new Set<object>(object.parts);
  object.references = encoder.references as ObjectRef[];
  object.buffers = encoder.buffers;
  object.inband = enclose(
    message,
    encoder.references.flatMap((ref, i) => (parts.has(ref) ? i : [])),
  );
}
