import { warnOnce } from "../../base/warnings.ts";
import { BUNDLE_HEAD_BYTES, bundleOf } from "../../channel/bundle.ts";
import { ChannelCalls } from "../../channel/calls.ts";
import { encodeFailure, FailureTable } from "../../channel/failures.ts";
import { OPTION_KEYS } from "../../channel/options.ts";
import { listAtOnce } from "../../channel/queued.ts";
import { QueuedFlag } from "../../native/code.ts";
import { QueuedRow, setU64 } from "../../native/layout.ts";
import { writeRef } from "../../native/ref-id.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { unixMs } from "../../runtime/process/process.ts";
import { now, sleep } from "../../runtime/time/clock.ts";
import { xxHash32 } from "../../runtime/values/hash.ts";
import { structuresOf, valuesOf } from "../../store/access.ts";
import type { Store } from "../../store/store.ts";
import { checkSignal } from "../../store/wait/wait-options.ts";
import { SaveFileError } from "../format/save-format.ts";
import { SPACE_TIMEOUT_MS } from "../objects/load-objects.ts";
import { type ChannelRecord, INLINE_BYTES, type SavedMessage } from "../records.ts";

/** The total time that a channel's receivers get to make room. They may be waiting for this load to finish. */
const ROOM_TIMEOUT_MS = 5000;
const ROOM_POLL_MS = 2;

/** Truncates the channel name within an overflow channel's name, so that the result is not too long. */
const MAX_PREFIX_LENGTH = 150;

const NO_ROOM = "the channel had no room for it when a snapshot was loaded";

/**
 * Appends the saved messages of one channel; the core skips those already restored. Once a message doesn't fit, it and
 * all later ones become dead letters in an overflow channel, so that none is lost or reordered.
 */
export class ChannelLoader implements Disposable {
  readonly name: string;
  readonly #store: Store;
  readonly #signal: AbortSignal | undefined;
  readonly #overflowName: string;
  /** Undefined if the channel is left as it is. */
  readonly #target: Target | undefined;
  #overflow: Target | undefined;
  #waitedMs = 0;

  constructor(store: Store, record: ChannelRecord, onlyIfMissing: boolean, signal: AbortSignal | undefined) {
    const structures = structuresOf(store);
    const { name, save, options } = record;
    this.name = name;
    this.#store = store;
    this.#signal = signal;
    const suffix = xxHash32(`${save} ${name}`).toString(16);
    this.#overflowName = `${name.slice(0, MAX_PREFIX_LENGTH).toWellFormed()}-overflow-${suffix}`;
    using existing = onlyIfMissing ? ChannelCalls.find(structures, name) : undefined;
    if (existing !== undefined) return;
    // A new channel gets the saved options as defaults that the application can override. An existing one adopts them.
    const channel = ChannelCalls.open(structures, name, undefined, options);
    for (const key of OPTION_KEYS) if (options[key] !== channel.options[key]) channel.adopt({ [key]: options[key] });
    this.#target = new Target(store, channel, record, signal);
    const overflow = ChannelCalls.find(structures, this.#overflowName);
    this.#overflow = overflow && new Target(store, overflow, record, signal);
  }

  /** Returns false if the record is left out, or was loaded before. */
  async load(record: ChannelRecord, object: ObjectRef | undefined): Promise<boolean> {
    const target = this.#target;
    if (target === undefined) return false;
    const { first, messages, total } = record;
    const last = first + messages.length - 1;
    let added = target.channel.restore(record.save, record.dropped);
    const isComplete = () => messages.length === 0 || added >= last;
    const isRepeated = messages.length > 0 && isComplete();
    while (!isComplete() && this.#overflow === undefined) {
      added = await target.append(record, added, object);
      if (isComplete() || !(await this.#waitForRoom(target.channel))) break;
    }
    if (!isComplete()) {
      this.#overflow ??= this.#createOverflow(record, total - added);
      const failure = encodeFailure(this.name, 0, NO_ROOM, unixMs());
      added = await this.#overflow.append(record, added, object, failure);
      if (!isComplete())
        throw new SaveFileError(`the channel ${JSON.stringify(this.#overflowName)} takes no more messages`);
    }
    // If there are more messages than were saved, a sender has been active since the reboot.
    if (record.ended && this.#overflow === undefined && target.channel.state().length <= added) target.channel.end();
    return !isRepeated;
  }

  [Symbol.dispose](): void {
    this.#target?.close();
    this.#overflow?.close();
  }

  async #waitForRoom(channel: ChannelCalls): Promise<boolean> {
    if (this.#waitedMs >= ROOM_TIMEOUT_MS || channel.hasEnded || channel.state().receivers === 0) return false;
    const start = now();
    await sleep(ROOM_POLL_MS);
    this.#waitedMs += now() - start;
    checkSignal({ signal: this.#signal }, this.#store.name);
    return true;
  }

  #createOverflow(record: ChannelRecord, capacity: number): Target {
    const channel = ChannelCalls.open(structuresOf(this.#store), this.#overflowName, { capacity });
    const [name, overflow] = [this.name, this.#overflowName].map(each => JSON.stringify(each));
    const text = `The channel ${name} has no room for all of its saved messages. The rest are in ${overflow}: requeue them from there.`;
    warnOnce("PLASMID_SNAPSHOT_OVERFLOW", text);
    return new Target(this.#store, channel, record, this.#signal);
  }
}

class Target {
  readonly channel: ChannelCalls;
  readonly #store: Store;
  readonly #signal: AbortSignal | undefined;
  readonly #failures: FailureTable;
  /** The channel's clock, and the time since the save. Read once, so that rounding cannot reorder delayed messages. */
  readonly #nowMs: number;
  readonly #elapsedMs: number;

  constructor(store: Store, channel: ChannelCalls, { at }: ChannelRecord, signal: AbortSignal | undefined) {
    this.channel = channel;
    this.#store = store;
    this.#signal = signal;
    this.#failures = new FailureTable(channel);
    this.#elapsedMs = Math.max(0, unixMs() - at);
    this.#nowMs = listAtOnce(store, [{ channel, end: 0 }], 0)[0]!.nowMs;
  }

  /**
   * Appends a record's messages after number `added`, and returns the number of the last one that was restored.
   * `failure` is given to the messages that have none.
   */
  async append(
    record: ChannelRecord,
    added: number,
    object: ObjectRef | undefined,
    failure?: Uint8Array,
  ): Promise<number> {
    const first = Math.max(record.first, added + 1);
    const messages = record.messages
      .slice(first - record.first)
      .map(each => ({ ...each, failure: each.failure ?? failure }));
    using held = new DisposableStack();
    const rows = await this.#rowsOf(messages, first, object, held);
    if (messages.some(each => each.failure !== undefined)) this.#failures.open({ creates: true });
    return this.channel.restore(record.save, 0, rows);
  }

  close(): void {
    this.#failures[Symbol.dispose]();
    this.channel[Symbol.dispose]();
  }

  /** Stores the messages and their failures, and returns a `plasmid_queued` for each. */
  async #rowsOf(
    messages: SavedMessage[],
    first: number,
    object: ObjectRef | undefined,
    held: DisposableStack,
  ): Promise<Uint32Array> {
    const put = async (payloads: Uint8Array[]) => {
      const message = { inband: bundleOf(payloads), buffers: [], references: [] };
      const wait = { timeout: SPACE_TIMEOUT_MS, signal: this.#signal };
      return held.use((await valuesOf(this.#store).writer.putAsync(message, wait, false)).ref);
    };
    const rows = new Uint32Array((messages.length * QueuedRow.size) / 4);
    const failures = new Map<Uint8Array, ObjectRef>();
    let index = 0;
    for (const group of bundlesOf(messages)) {
      const ref = group[0]!.value === undefined ? object : await put(group.map(({ value }) => value!));
      if (ref === undefined) throw new SaveFileError("the record of a channel lacks a message's object");
      let offset = BUNDLE_HEAD_BYTES;
      for (const { value, sent, attempts = 0, delay = 0, suspect, failure } of group) {
        const row = rows.subarray((index * QueuedRow.size) / 4);
        const setRef = (field: number, ref: ObjectRef) => writeRef(row, field / 4, ref);
        setU64(row, QueuedRow.order, first + index++);
        // Both clocks are rounded down, so add 1.
        setU64(row, QueuedRow.dueMs, delay > this.#elapsedMs ? this.#nowMs + delay - this.#elapsedMs + 1 : 0);
        setU64(row, QueuedRow.bytes, value?.length ?? 0);
        row[QueuedRow.offset / 4] = offset;
        row[QueuedRow.flags / 4] = (value ? QueuedFlag.PART : 0) | (suspect ? QueuedFlag.SUSPECT : 0);
        row[QueuedRow.attempts / 4] = attempts;
        row[QueuedRow.sentS / 4] = sent;
        setRef(QueuedRow.ref, ref);
        offset += value?.length ?? 0;
        if (failure === undefined) continue;
        if (!failures.has(failure)) failures.set(failure, await put([failure]));
        setRef(QueuedRow.failure, failures.get(failure)!);
      }
    }
    return rows;
  }
}

/** Bundles small messages as a sender would, so they need no extra objects. A bundle's messages share a send time. */
function bundlesOf(messages: readonly SavedMessage[]): SavedMessage[][] {
  const groups: SavedMessage[][] = [];
  let bytes = Infinity;
  for (const message of messages) {
    const size = message.value?.length ?? Infinity;
    if (bytes + size > INLINE_BYTES || groups.at(-1)![0]!.sent !== message.sent) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)!.push(message);
    bytes += size;
  }
  return groups;
}
