import { crc32 } from "node:zlib";
import { isPlainObject } from "../../base/arguments.ts";
import { attempt } from "../../base/attempt.ts";
import { decode, encode } from "../../codec/index.ts";
import { envelopeOf } from "../../codec/wire/envelope.ts";
import type { EncodedValue } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { xxHash32 } from "../../runtime/values/hash.ts";
import { randomUuid } from "../../runtime/values/random.ts";
import { inspectorOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { MAX_REPORTED_NAMES } from "./save-store.ts";

/** How many levels of plain objects are searched for records. */
const MAX_DEPTH = 4;

/** A republished value has about the same size. A much smaller one suggests that accumulated data is missing. */
export const isLarger = (savedBytes: number, bytes: number): boolean => savedBytes > 1.125 * bytes + 64;

const isKeyed = (value: unknown): value is ReadonlyMap<unknown, unknown> =>
  [Object(value).has, Object(value).entries].every(method => typeof method === "function");

/** Hashes what `own` lacks of `saved`, in any order: the entries of maps and sets, and the names of properties. */
function hashMissing(saved: unknown, own: unknown, depth = MAX_DEPTH): number {
  let sum = 0;
  if (isKeyed(saved)) {
    for (const entry of saved.entries())
      if (!isKeyed(own) || !own.has(entry[0])) sum = (sum + xxHash32(encode(entry))) >>> 0;
  } else if (isPlainObject(saved) && depth > 0) {
    for (const key of Object.keys(saved)) {
      const inner = hashMissing(saved[key], Object(own)[key], depth - 1);
      if (inner !== 0 || !Object.hasOwn(Object(own), key)) sum = (sum + xxHash32(key, inner)) >>> 0;
    }
  }
  return sum;
}

/** The pinned objects that a load leaves out because their names are taken. */
export class Conflicts {
  readonly names: Set<string>;

  /**
   * @param totals 1 if there is a conflict, and a hash of the taken names and of the data that only the file has.
   * @param log The names that fit, as lines of JSON. Both are shared memory, if another loader may take over.
   */
  constructor(
    readonly store: Store,
    readonly totals: Uint32Array = new Uint32Array(2),
    readonly log: Uint8Array = new Uint8Array(0),
  ) {
    const lines = Buffer.from(log).toString().split("\n");
    this.names = new Set(lines.flatMap(line => attempt(() => JSON.parse(line) as string) ?? []));
  }

  /** Omit `saved` if it is unknown. A value that cannot be compared gets a hash that no other file has. */
  add(name: string, saved?: EncodedValue | ObjectRef | null): void {
    const { missing, isEqual } = (saved && attempt(() => this.#compare(name, saved))) ?? {};
    this.totals[1]! += xxHash32(`${name} ${missing ?? randomUuid()}`);
    if (isEqual) return;
    this.totals[0] = 1;
    if (this.names.size >= MAX_REPORTED_NAMES) return;
    this.names.add(name);
    attempt(() => this.log.set(Buffer.from(`\n${JSON.stringify(name)}\n`), this.log.indexOf(0)));
  }

  #compare(name: string, source: EncodedValue | ObjectRef): { missing: number; isEqual?: boolean } {
    using leases = new DisposableStack();
    const ref = refsOf(this.store).lookUp(name)!;
    const messages = ["inband" in source ? source : this.#lease(source, leases), this.#lease(ref, leases)] as const;
    const [saved, own] = [this.#digest(messages[0]), this.#digest(messages[1])];
    const { permanent, byName } = inspectorOf(this.store).objectInfo(ref)!.pinned;
    if (saved.sum === own.sum && saved.bytes === own.bytes) return { missing: 0, isEqual: permanent || byName };
    // A value that this process cannot decode is compared only by its size.
    const [savedValue, ownValue] = messages.map(message => attempt(() => this.#decode(message, leases)));
    if (!isLarger(saved.bytes, own.bytes)) return { missing: hashMissing(savedValue, ownValue) };
    // The bytes of equal collections differ, because each has a random hash seed.
    return { missing: isKeyed(savedValue) ? hashMissing(savedValue, undefined) : saved.sum };
  }

  #lease(ref: ObjectRef | string, leases: DisposableStack): EncodedValue {
    const lease = this.store.lease(refsOf(this.store).parse(String(ref)));
    return leases.adopt(lease, () => lease.finish()).value as EncodedValue;
  }

  #decode({ inband, buffers, references: refs }: EncodedValue, leases: DisposableStack): unknown {
    const references: unknown[] = [...refs];
    for (const i of envelopeOf(inband)?.parts ?? [])
      references[i] = this.#decode(this.#lease(refs[i]!, leases), leases);
    const aligned = buffers.map(bytes => (bytes.byteOffset === 0 ? bytes : new Uint8Array(bytes)));
    return decode(inband, { buffers: aligned, references, unknown: "keep", maxWork: Infinity });
  }

  /** Returns the size and CRC-32 of a message and all that it contains. */
  #digest(message: EncodedValue): { bytes: number; sum: number } {
    let [bytes, sum] = [0, 0];
    const pending = new Set<EncodedValue | string>([message]);
    for (const next of pending) {
      using leases = new DisposableStack();
      const { inband, buffers, references } = typeof next === "string" ? this.#lease(next, leases) : next;
      for (const piece of [inband, ...buffers])
        if (piece.length > 0) [bytes, sum] = [bytes + piece.length, crc32(piece, sum)];
      for (const child of references) if (child.slot !== 0) pending.add(String(child));
    }
    return { bytes, sum };
  }
}
