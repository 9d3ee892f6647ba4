import { crc32 } from "node:zlib";
import { attempt } from "../../base/attempt.ts";
import type { EncodedValue } from "../../object/item.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { inspectorOf, refsOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { MAX_REPORTED_NAMES } from "./save-store.ts";

/** The bits of `Conflicts.flags`. */
const NAME_TAKEN = 1;
const LEFT_OUT = 2;

/** The pinned data that a load leaves out, mostly because its names are taken. */
export class Conflicts {
  readonly names: Set<string>;

  /**
   * @param flags One word, which is 0 unless pinned data was left out.
   * @param log The names that fit, as lines of JSON. Both are shared memory, if another loader may take over.
   */
  constructor(
    readonly store: Store,
    readonly flags: Uint32Array = new Uint32Array(1),
    readonly log: Uint8Array = new Uint8Array(0),
  ) {
    const lines = Buffer.from(log).toString().split("\n");
    this.names = new Set(lines.flatMap(line => attempt(() => JSON.parse(line) as string) ?? []));
  }

  get hasTakenNames(): boolean {
    return (this.flags[0]! & NAME_TAKEN) !== 0;
  }

  /** Records that a pinned object, a counter or messages were left out for a reason other than a taken name. */
  noteLeftOut(): void {
    this.flags[0]! |= LEFT_OUT;
  }

  /** Records a taken name, unless the store has pinned the same value. Omit `saved` if it is unknown. */
  add(name: string, saved?: EncodedValue | ObjectRef | null): void {
    if (saved && attempt(() => this.#isEqual(name, saved))) return;
    this.flags[0]! |= NAME_TAKEN;
    if (this.names.size >= MAX_REPORTED_NAMES) return;
    this.names.add(name);
    attempt(() => this.log.set(Buffer.from(`\n${JSON.stringify(name)}\n`), this.log.indexOf(0)));
  }

  #isEqual(name: string, saved: EncodedValue | ObjectRef): boolean {
    const ref = refsOf(this.store).lookUp(name)!;
    const { permanent, byName } = inspectorOf(this.store).objectInfo(ref)!.pinned;
    return (
      (permanent || byName) && this.#digest("inband" in saved ? saved : String(saved)) === this.#digest(String(ref))
    );
  }

  #lease(ref: string, leases: DisposableStack): EncodedValue {
    const lease = this.store.lease(refsOf(this.store).parse(ref));
    return leases.adopt(lease, () => lease.finish()).value as EncodedValue;
  }

  /** Returns the size and CRC-32 of a message and all that it contains. */
  #digest(message: EncodedValue | string): string {
    let [bytes, sum] = [0, 0];
    const pending = new Set<EncodedValue | string>([message]);
    for (const next of pending) {
      using leases = new DisposableStack();
      const { inband, buffers, references } = typeof next === "string" ? this.#lease(next, leases) : next;
      for (const piece of [inband, ...buffers])
        if (piece.length > 0) [bytes, sum] = [bytes + piece.length, crc32(piece, sum)];
      for (const child of references) if (child.slot !== 0) pending.add(String(child));
    }
    return `${bytes} ${sum}`;
  }
}
