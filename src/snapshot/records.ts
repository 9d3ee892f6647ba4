// The records of counters and channels in a saved file. docs/internals/format.md describes them.

import { isCount, isIntegerIn } from "../base/arguments.ts";
import { attempt } from "../base/attempt.ts";
import { type ChannelOptions, MAX_CAPACITY, wordsOf } from "../channel/options.ts";
import { bytesOfStructure, StructureKind } from "../store/structure-name.ts";
import { SaveFileError, type StructureCounts } from "./format/save-format.ts";

/** A message up to this size, without buffers or refs, is part of its record. */
export const INLINE_BYTES = 16384;

/** A failure is stored as a bundle, which can hold at most this many bytes. */
const MAX_FAILURE_BYTES = 0xffff;

interface Common {
  name: string;
  /** A random number that identifies the save; not 0. */
  save: number;
}

export interface CounterRecord extends Common {
  type: "counter";
  /** In decimal. */
  value: string;
}

/** Some consecutive messages of a channel. Each record repeats the channel's settings, so it needs no earlier one. */
export interface ChannelRecord extends Common {
  type: "channel";
  /** The channel's options at the time of the save, including those left at their defaults. */
  options: ChannelOptions;
  /** When the channel was listed, in Unix milliseconds. */
  at: number;
  dropped: number;
  /** Only in the last record of a channel that has ended. */
  ended?: true;
  /** The number of this record's first message (from 1), and an upper bound on the channel's message count. */
  first: number;
  total: number;
  messages: SavedMessage[];
}

export interface SavedMessage {
  /** Absent if the message is the record's object. */
  value?: Uint8Array;
  /** In Unix seconds. */
  sent: number;
  attempts?: number;
  /** The remaining delay at the time `ChannelRecord.at`, in milliseconds. */
  delay?: number;
  suspect?: true;
  failure?: Uint8Array;
}

export function countRecord(fields: Record<string, unknown>, counts: StructureCounts): void {
  const record = fields as unknown as CounterRecord | ChannelRecord;
  if (record.type === "counter") counts.counters = (counts.counters ?? 0) + 1;
  else if (record.messages.length > 0) counts.messages = (counts.messages ?? 0) + record.messages.length;
}

/** @throws SaveFileError */
export function checkRecord(fields: Record<string, unknown>): void {
  const record = fields as unknown as CounterRecord | ChannelRecord;
  if (record.type !== "counter" && record.type !== "channel")
    throw new SaveFileError("a record has an unknown type: a newer version may have written it");
  if (!attempt(() => isValid(record))) throw new SaveFileError(`the record of a ${record.type} is damaged`);
}

function isValid(record: CounterRecord | ChannelRecord): boolean {
  bytesOfStructure(StructureKind[record.type], record.name);
  if (!isIntegerIn(record.save, 1, Number.MAX_SAFE_INTEGER)) return false;
  if (record.type === "counter") return String(BigInt.asIntN(64, BigInt(record.value))) === record.value;
  const { options, at, dropped, first, total, messages } = record;
  wordsOf(options);
  const isNumbered = isIntegerIn(total, 0, MAX_CAPACITY) && isIntegerIn(first, 1, total + 1 - messages.length);
  return isNumbered && isCount(at) && isCount(dropped) && messages.every(isMessage);
}

function isMessage({ value, sent, attempts = 0, delay = 0, failure }: SavedMessage): boolean {
  const fits = (bytes: unknown, max: number) =>
    bytes === undefined || (bytes instanceof Uint8Array && isIntegerIn(bytes.length, 1, max));
  const hasNumbers = isIntegerIn(sent, 0, 2 ** 32 - 1) && isIntegerIn(attempts, 0, 2 ** 31 - 1) && isCount(delay);
  return hasNumbers && fits(value, INLINE_BYTES) && fits(failure, MAX_FAILURE_BYTES);
}
