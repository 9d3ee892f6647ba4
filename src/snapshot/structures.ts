import { arrayOver } from "../native/views.ts";
import { fillRandom } from "../runtime/values/random.ts";
import { inspectorOf, structuresOf } from "../store/access.ts";
import { InternalName } from "../store/admin/internal-objects.ts";
import type { Store } from "../store/store.ts";
import { StructureKind } from "../store/structure-name.ts";
import { COUNTER_LAYOUT, Counter, counterValueOf } from "../sync/counter.ts";
import { ChannelLoader } from "./channels/load-channel.ts";
import { channelRecords } from "./channels/save-channels.ts";
import type { StoreHeader, StructureCounts, StructureRecord } from "./format/save-format.ts";
import { Mark, takeTurn } from "./marks.ts";
import { type ChannelRecord, type CounterRecord, countRecord } from "./records.ts";

/** Separate from the lock that `once` takes, because the loader may already hold that one. */
const LOCK_NAME = `${InternalName.load} channels and counters`;

/**
 * The records that come before the objects, and those after them. Both yield undefined during long stretches without a
 * record. A record's objects are saved before the next is requested. `store` has been opened with `openMessages`.
 */
export function structureRecords(store: Store): Record<"before" | "after", Iterable<StructureRecord | undefined>> {
  const save = Number(fillRandom(new BigUint64Array(1))[0]! >> 12n) + 1;
  // Channels are saved before objects, so the file has the inputs of every saved job, and the results of every job
  // that had finished. Counters are saved last, so they cover the ids of all objects and messages in the file.
  return { before: channelRecords(store, save), after: counterRecords(store, save) };
}

/**
 * Adds a file's messages and counter values to the store exactly once, however often the file is loaded. A second file
 * from the same store, or a file that this store saved itself, would duplicate data, so it only restores missing
 * structures. A second file also raises counters to their saved values, so that they don't lag behind its objects.
 */
export class StructureLoader implements Disposable {
  /** What has been restored so far. */
  readonly counts: StructureCounts = {};
  readonly #store: Store;
  readonly #header: StoreHeader;
  readonly #replace: boolean;
  readonly #signal: AbortSignal | undefined;
  readonly #held = new DisposableStack();
  #turn: Disposable | undefined;
  #mark: Mark | undefined;
  #isFirstFile = false;
  #raisesCounters = false;
  #channel: ChannelLoader | undefined;

  constructor(store: Store, header: StoreHeader, signal?: AbortSignal, replace = false) {
    this.#store = store;
    this.#header = header;
    this.#replace = replace;
    this.#signal = signal;
  }

  /** Whether all of the file's messages and counter values are added. Known after the first `restore`. */
  get isFirstFile(): boolean {
    return this.#isFirstFile;
  }

  /**
   * Call it in the order of the file. `number` counts all of its records, from 1. Returns false if the record was
   * skipped. If a loader dies during a record, the next loader repeats the call.
   */
  async restore(record: StructureRecord, number: number): Promise<boolean> {
    const isRestored = await this.#restore(record, number);
    if (isRestored) countRecord(record.fields, this.counts);
    return isRestored;
  }

  [Symbol.dispose](): void {
    this.#channel?.[Symbol.dispose]();
    this.#held.dispose();
  }

  async #restore({ fields, objects }: StructureRecord, number: number): Promise<boolean> {
    const store = this.#store;
    const record = fields as unknown as CounterRecord | ChannelRecord;
    this.#mark ??= await this.#begin(record.save);
    if (record.type === "counter") {
      const isAdded = this.#isFirstFile && addCounter(store, record, number, this.#mark.journal);
      return isAdded || createCounter(store, record) || (this.#raisesCounters && raiseCounter(store, record));
    }
    if (this.#channel?.name !== record.name) {
      this.#channel?.[Symbol.dispose]();
      this.#channel = undefined;
      this.#channel = new ChannelLoader(store, record, !this.#isFirstFile, this.#signal);
    }
    return await this.#channel.load(record, objects?.[0]);
  }

  async #begin(save: number): Promise<Mark> {
    const store = this.#store;
    const { origin = "", store: name } = this.#header;
    // This is repeated if the store had no room for a mark.
    this.#turn ??= this.#held.use(await takeTurn(store, this.#signal, LOCK_NAME));
    const mark = this.#held.use(Mark.ofOrigin(store, origin));
    const isOwn = origin === inspectorOf(store).id;
    // A backup from before the store was recreated has a different origin, but the store has already inherited its
    // counter values and messages. So also track the first save by store name.
    using lives = isOwn ? undefined : Mark.ofOrigin(store, `store ${name}`);
    this.#isFirstFile = lives !== undefined && (lives.isFirstSave(save) || !this.#replace) && mark.isFirstSave(save);
    this.#raisesCounters = this.#replace || !(isOwn || this.#isFirstFile);
    return mark;
  }
}

/** Indexes of the journal's words. `STEP` is 2n - 1 while record n is being added, and 2n afterwards. */
const STEP = 0;
const BEFORE = 1;

function* counterRecords(store: Store, save: number): Generator<StructureRecord | undefined, void> {
  for (const name of inspectorOf(store).structureNames("counter")) {
    const value = name && counterValueOf(store, name)?.toString();
    yield value ? { fields: { type: "counter", name, save, value } satisfies CounterRecord } : undefined;
  }
}

/** Adds the saved value, unless the journal shows that record `number` has been added. Returns whether it did. */
function addCounter(store: Store, record: CounterRecord, number: number, journal: BigInt64Array): boolean {
  const value = BigInt(record.value);
  const done = 2n * BigInt(number);
  if (Atomics.load(journal, STEP) >= done) return false;
  const structures = structuresOf(store);
  const counter = structures.open(StructureKind.counter, record.name, COUNTER_LAYOUT)!;
  const cell = arrayOver(BigInt64Array, counter.buffer, 0, 1);
  const wasAdded = Atomics.load(journal, STEP) === done - 1n && seemsAdded(cell, journal[BEFORE]!, value);
  if (!wasAdded) {
    Atomics.store(journal, BEFORE, Atomics.load(cell, 0));
    Atomics.store(journal, STEP, done - 1n);
    Atomics.add(cell, 0, value);
  }
  Atomics.store(journal, STEP, done);
  structures.close(counter);
  return true;
}

/**
 * Guesses from a counter's value whether a loader that died had already added `added`; counters have no lock and no
 * room for a flag. The guess is right unless other processes have since changed the value by half of `added` or more.
 */
function seemsAdded(cell: BigInt64Array, before: bigint, added: bigint): boolean {
  const value = Atomics.load(cell, 0);
  const distanceTo = (other: bigint) => BigInt.asIntN(64, value - other) ** 2n;
  return distanceTo(before + added) <= distanceTo(before);
}

/** Returns false if the counter has the saved value or a greater one. */
function raiseCounter(store: Store, { name, value }: CounterRecord): boolean {
  const counter = new Counter(store, name);
  for (let seen = counter.value; seen < BigInt(value); seen = counter.value)
    if (counter.compareAndSet(seen, BigInt(value))) return true;
  return false;
}

/** Creates the counter with its saved value. Returns false if it exists. */
function createCounter(store: Store, { name, value }: CounterRecord): boolean {
  if (counterValueOf(store, name) !== undefined) return false;
  const structures = structuresOf(store);
  const initial = new Uint8Array(BigInt64Array.of(BigInt(value)).buffer);
  structures.close(structures.open(StructureKind.counter, name, { ...COUNTER_LAYOUT, initial }));
  return true;
}
