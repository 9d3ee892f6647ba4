// For the CLI and the server. Each `store` must have been opened with `openMessages`.

import { PlasmidError } from "../base/errors.ts";
import { QueuedRow } from "../native/layout.ts";
import type { EncodedValue } from "../object/item.ts";
import type { ObjectRef } from "../object/ref.ts";
import { structuresOf } from "../store/access.ts";
import type { Store } from "../store/store.ts";
import { ChannelCalls } from "./calls.ts";
import { Channel } from "./channel.ts";
import { FailureTable } from "./failures.ts";
import { type ChannelInfo, infoOf, listChannels } from "./info.ts";
import { type MessageInfo, type PeekOptions, peek, valueIn } from "./peek.ts";
import { listInSteps } from "./queued.ts";

export interface ChannelReport extends ChannelInfo {
  /** The number of messages that have a `failure`. */
  deadLetters: number;
}

/** Unlike `Channel.open`, doesn't create a channel whose name was misspelt. @throws PlasmidError */
export function openExistingChannel(store: Store, name: string): Channel {
  findChannel(store, name)[Symbol.dispose]();
  return Channel.open(store, name);
}

export function channelReports(store: Store): ChannelReport[] {
  return listChannels(store).map(info => ({ ...info, deadLetters: countDeadLetters(store, info) }));
}

/** @throws as `openExistingChannel` */
export function channelReport(store: Store, name: string): ChannelReport {
  using calls = findChannel(store, name);
  const info = infoOf(calls);
  return { ...info, deadLetters: countDeadLetters(store, info) };
}

/**
 * Like `Channel.peek`, but each value is the result of `convert`, and a message is held only while that runs. The value
 * is undefined for a message that `staysOnDisk`.
 */
export async function convertMessages<T>(
  store: Store,
  name: string,
  { staysOnDisk, ...options }: PeekOptions & { staysOnDisk?: (ref: ObjectRef) => boolean },
  convert: (message: EncodedValue) => Promise<T>,
): Promise<MessageInfo<T | undefined>[]> {
  using calls = findChannel(store, name);
  return await peek(store, calls, options, async message => {
    const ref = message.refIn(store);
    if (staysOnDisk?.(ref)) return undefined;
    const lease = store.lease(ref);
    try {
      return await convert(valueIn(store, message, lease.value) as EncodedValue);
    } finally {
      lease.finish();
    }
  });
}

function findChannel(store: Store, name: string): ChannelCalls {
  const calls = ChannelCalls.find(structuresOf(store), name);
  if (calls !== undefined) return calls;
  const what = `the store "${store.name}" has no channel ${JSON.stringify(name)}`;
  throw new PlasmidError("ERR_PLASMID_NOT_FOUND", `${what}: \`plasmid channels\` lists the existing ones`);
}

function countDeadLetters(store: Store, { name, ready, delayed, running }: ChannelInfo): number {
  using calls = ready + delayed + running === 0 ? undefined : ChannelCalls.find(structuresOf(store), name);
  if (calls === undefined) return 0;
  using table = new FailureTable(calls).open({ creates: false });
  if (!table.isOpen) return 0;
  let count = 0;
  for (const { messages } of listInSteps(store, calls))
    for (const message of messages) if (message.word(QueuedRow.failure) !== 0) count++;
  return count;
}
