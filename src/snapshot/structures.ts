import { arrayOver } from "../native/views.ts";
import { inspectorOf, structuresOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { StructureKind } from "../store/structure-name.ts";
import { COUNTER_LAYOUT, Counter, counterValueOf } from "../sync/counter.ts";
import { ChannelLoader } from "./channels/load-channel.ts";
import { channelRecords } from "./channels/save-channels.ts";
import type { Restorer, StoreHeader, StructureCounts, StructureRecord, Structures } from "./format/save-format.ts";
import { Mark, takeTurn } from "./marks.ts";
import type { ChannelRecord, CounterRecord } from "./records.ts";

/** Not the lock of `once`, which the loader may hold already. */
const LOCK_NAME = "plasmid load channels and counters";

/** The records of channels and counters. */
export const STRUCTURES: Structures = {
  records(store) {
    const save = Number(crypto.getRandomValues(new BigUint64Array(1))[0]! >> 12n) + 1;
    // Channels come first, so the file has each job's inputs, and the results of each job that it lacks. Counters come
    // last, so they include the ids of all objects and messages in the file.
    return { before: channelRecords(store, save), after: counterRecords(store, save) };
  },
  count: countRecord,
};

function countRecord(fields: Record<string, unknown>, counts: StructureCounts): void {
  const record = fields as unknown as CounterRecord | ChannelRecord;
  if (record.type === "counter") counts.counters = (counts.counters ?? 0) + 1;
  else if (record.messages.length > 0) counts.messages = (counts.messages ?? 0) + record.messages.length;
}

/**
 * Adds a file's messages and counts to what the store has, and does so once, however often the file is loaded. Two files of
 * one store overlap, as do a store and its own file. So all but the first restore only the structures that are missing,
 * and raise the counters that are behind the file's objects.
 */
export class StructureLoader implements Restorer, Disposable {
  /** What has been restored so far. */
  readonly counts: StructureCounts = {};
  readonly #store: Store;
  readonly #header: StoreHeader;
  readonly #replace: boolean;
  readonly #signal: AbortSignal | undefined;
  readonly #held = new DisposableStack();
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
    this.#held.use(await takeTurn(store, this.#signal, LOCK_NAME));
    const mark = this.#held.use(Mark.ofOrigin(store, origin));
    const isOwn = origin === inspectorOf(store).id;
    // A backup from before the store was recreated has another origin, but its counts and messages were inherited.
    using lives = isOwn ? undefined : Mark.ofOrigin(store, `store ${name}`);
    this.#isFirstFile = lives !== undefined && (lives.isFirstSave(save) || !this.#replace) && mark.isFirstSave(save);
    this.#raisesCounters = this.#replace || !(isOwn || this.#isFirstFile);
    return mark;
  }
}

/** Indexes of the journal's words. `STEP` is twice the number of the last added record, or one less while it is being added. */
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
 * Whether a loader that died had already added its value. Counters take no lock and have no room for a mark,
 * so only the value can tell. That is certain unless others have changed it by half of `added` since.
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
