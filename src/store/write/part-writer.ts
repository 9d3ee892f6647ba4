import { runSteps, runStepsAsync } from "../../base/steps.ts";
import { enclose, envelopeOf } from "../../codec/wire/envelope.ts";
import { Part } from "../../codec/wire/parts.ts";
import { Code, ItemFlag } from "../../native/code.ts";
import { Home } from "../../native/layout.ts";
import type { Segment } from "../../native/segment.ts";
import type { EncodedObject, EncodedValue } from "../../object/item.ts";
import type { ObjectCodec } from "../../object/object-codec.ts";
import { addLocation, locationsOf } from "../../object/parts.ts";
import { type ObjectRef, weakCopyOf } from "../../object/ref.ts";
import { objectInfoOf } from "../admin/object-info.ts";
import type { Refs } from "../refs.ts";

const HOME = new Uint32Array(Home.size / 4);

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
   * Adds the refs to `object.parts`, which the caller must release even if this fails. Returns false if `put` returns
   * undefined for a part. A later call continues with that part.
   */
  write(object: EncodedObject, put: (part: EncodedObject) => ObjectRef | undefined): boolean {
    for (const [i, part] of partsOf(object)) {
      const value = runSteps(part.build());
      const ref = this.#find(value) ?? located(value, put(this.#encode(value)));
      if (ref === undefined) return false;
      adopt(object, i, ref);
    }
    return true;
  }

  /** Like `write`, but in time slices, which `check` may cancel. */
  async writeAsync(
    object: EncodedObject,
    put: (part: EncodedObject) => Promise<ObjectRef>,
    check: () => void,
  ): Promise<void> {
    for (const [i, part] of partsOf(object)) {
      const value = await runStepsAsync(part.build(), check);
      adopt(object, i, this.#find(value) ?? located(value, await put(this.#encode(value))));
    }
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

  // Only a copy that is in use keeps its original. Other nodes could not fetch a part that its home has removed.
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

function partsOf({ references }: EncodedValue): Iterable<[number, Part]> {
  return (references as readonly object[])
    .entries()
    .filter((entry): entry is [number, Part] => entry[1] instanceof Part);
}

function located<T extends ObjectRef | undefined>(value: object, ref: T): T {
  if (ref !== undefined) addLocation(value, weakCopyOf(ref));
  return ref;
}

// The lists may be those of a snapshot, which can be put again.
function adopt(object: EncodedObject, index: number, ref: ObjectRef): void {
  object.references = object.references.with(index, ref);
  object.parts = [...object.parts!, ref];
}
