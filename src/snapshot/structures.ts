import { inspectorOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import type { StoreHeader } from "../transfer/save-format.ts";
import type { Restorer, StructureCounts, StructureRecord, Structures } from "../transfer/structures.ts";
import { addCounter, counterRecords, createCounter } from "./counters.ts";
import { ChannelLoader } from "./load-channel.ts";
import { Mark, takeTurn } from "./marks.ts";
import { type ChannelRecord, type CounterRecord, checkRecord } from "./records.ts";
import { channelRecords } from "./save-channels.ts";

/** Not the lock of `once`, which the loader may hold already. */
const LOCK_NAME = "plasmid load channels and counters";

/** The records of channels and counters. */
export const STRUCTURES: Structures = {
  *records(store) {
    const save = Number(crypto.getRandomValues(new BigUint64Array(1))[0]! >> 12n) + 1;
    // In this order, a counter includes the jobs that the file lacks, and covers the ids that its jobs drew from it.
    yield* channelRecords(store, save);
    yield* counterRecords(store, save);
  },
  check: checkRecord,
  count: countRecord,
  restorer: (store, header, signal) => new StructureLoader(store, header, signal),
};

function countRecord(fields: Record<string, unknown>, counts: StructureCounts): void {
  const record = fields as unknown as CounterRecord | ChannelRecord;
  if (record.type === "counter") counts.counters = (counts.counters ?? 0) + 1;
  else if (record.messages.length > 0) counts.messages = (counts.messages ?? 0) + record.messages.length;
}

/**
 * Adds a file's messages and counts to what the store has, and does so once, however often the file is loaded. Two files of
 * one store overlap, as do a store and its own file. So all but the first restore only the structures that are missing.
 */
class StructureLoader implements Restorer {
  readonly counts: StructureCounts = {};
  readonly #store: Store;
  readonly #origin: string;
  readonly #signal: AbortSignal | undefined;
  readonly #held = new DisposableStack();
  #mark: Mark | undefined;
  #channel: ChannelLoader | undefined;

  constructor(store: Store, { origin = "" }: StoreHeader, signal?: AbortSignal) {
    this.#store = store;
    this.#origin = origin;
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
    if (this.#mark === undefined) {
      this.#held.use(await takeTurn(store, this.#signal, LOCK_NAME));
      this.#mark = this.#held.use(Mark.ofOrigin(store, this.#origin));
    }
    const isFirstFile = this.#origin !== inspectorOf(store).id && this.#mark.claim(record.save);
    if (record.type === "counter")
      return (isFirstFile && addCounter(store, record, number, this.#mark.journal)) || createCounter(store, record);
    if (this.#channel?.name !== record.name) {
      this.#channel?.[Symbol.dispose]();
      this.#channel = undefined;
      this.#channel = new ChannelLoader(store, record, { onlyIfMissing: !isFirstFile, signal: this.#signal });
    }
    return await this.#channel.load(record, objects?.[0]);
  }
}
