import { unixMs } from "../runtime/process/process.ts";
import { inspectorOf, structuresOf } from "../store/access.ts";
import { checkStore } from "../store/check-store.ts";
import { StructureKind } from "../store/shared/structures.ts";
import type { Store } from "../store/store.ts";
import { prefixOfKind } from "../store/structure-name.ts";
import { ChannelCalls } from "./calls.ts";
import { ChannelEndedError } from "./errors.ts";
import { type ChannelOptions, optionsOf } from "./options.ts";

/** A channel's options, and what it holds at one moment. */
export interface ChannelInfo extends Required<ChannelOptions> {
  /** The name of the channel. */
  name: string;
  /** Whether `end` has been called. */
  ended: boolean;
  /** The number of messages that wait for a receiver. */
  ready: number;
  /** The number of messages whose delay has not expired yet. */
  delayed: number;
  /** The number of leased messages that are not settled yet. Always 0 in a fanout channel. */
  running: number;
  /** The number of messages dropped so far, because the channel was full or after `maxAttempts`. */
  dropped: number;
  /** The number of active receivers in all processes. */
  receivers: number;
  /**
   * Milliseconds since the message at the front of the queue was sent, or up to a second more. Undefined if no message
   * is ready or running.
   */
  oldestMs: number | undefined;
}

/**
 * Lists a store's channels by name. Scans all objects in the store.
 *
 * @example `for (const { name, ready, running } of listChannels(store)) console.log(name, ready, running);`
 */
export function listChannels(store: Store): ChannelInfo[] {
  const structures = structuresOf(checkStore(store));
  const channels = new Map<string, ChannelInfo>();
  for (const { structure } of inspectorOf(store).objects({ patterns: [prefixOfKind(StructureKind.channel)] })) {
    using calls = structure?.kind === "channel" ? ChannelCalls.find(structures, structure.name) : undefined;
    try {
      if (calls !== undefined) channels.set(calls.name, infoOf(calls));
    } catch (error) {
      // Skip a channel that was destroyed during the scan.
      if (!(error instanceof ChannelEndedError)) throw error;
    }
  }
  return [...channels.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

export function infoOf(calls: ChannelCalls): ChannelInfo {
  const { length, delayed, running, dropped, receivers, firstSentS } = calls.state();
  const counts = { ready: length - delayed - running, delayed, running, dropped, receivers };
  const oldestMs = firstSentS === 0 ? undefined : ageOf(firstSentS);
  return { name: calls.name, ...optionsOf(calls.words), ended: calls.hasEnded, ...counts, oldestMs };
}

/** Returns the milliseconds since a time in Unix seconds. */
export function ageOf(sentS: number): number {
  return Math.max(0, unixMs() - sentS * 1000);
}
