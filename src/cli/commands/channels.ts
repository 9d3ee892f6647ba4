import { printable } from "../../base/text/printable.ts";
import { formatBytes } from "../../base/units/size-text.ts";
import type { Channel, MessageInfo } from "../../channel/index.ts";
import { MESSAGE_STATES } from "../../channel/peek.ts";
import {
  type ChannelReport,
  channelReport,
  channelReports,
  convertMessages,
  openExistingChannel,
} from "../../channel/tools.ts";
import { toJson } from "../../formats/to-json.ts";
import { openMessages, type Store } from "../../store/store.ts";
import { count, Failure, UsageError } from "../shared/command.ts";
import { withDecoded } from "../shared/decode.ts";
import { explainEmpty, heading, jsonText, print, printJson } from "../shared/output.ts";
import { readableLine } from "../shared/readable.ts";
import { type StoreOptions, storeCommand, storeNameOf } from "../shared/store-options.ts";
import { counted, formatAge } from "../shared/text.ts";

interface Options extends StoreOptions {
  state?: MessageInfo["state"];
  limit?: number;
  offset?: number;
  requeue?: true;
  to?: string;
  purge?: true;
}

const DEFAULT_LIMIT = 100;
const MAX_ERROR_LENGTH = 200;

/** The options that each action accepts. */
const ACCEPTED: Record<string, readonly (keyof Options)[]> = {
  "showing messages": ["state", "limit", "offset"],
  "--requeue": ["requeue", "to", "limit"],
  "--purge": ["purge"],
};

export const channels = storeCommand("channels", {
  usage: "[STORE] [CHANNEL]",
  summary: "list channels, show their messages, requeue or purge them",
  about:
    "Lists the channels of a store. RUNNING messages are leased to a receiver. DROPPED counts those that overflowed, " +
    "or used up their attempts without a dead-letter channel. OLDEST is the age of the message at the front. " +
    "With CHANNEL, shows its messages in order without consuming them, and for a dead letter its source channel, " +
    "attempts and last error. Never runs code from a message. --json prints whole values and stack traces. " +
    "--requeue exits with 1 if dead letters remain because their source is unknown, full or has ended. " +
    "Omit STORE if --store or PLASMID_STORE names it.",
  examples: [
    "plasmid channels shop",
    "plasmid channels shop emails --state delayed",
    "plasmid channels shop emails-failed --json | jq .failure.error",
    "plasmid channels shop emails-failed --requeue",
    "plasmid channels shop emails --purge",
  ],
})
  .argument("[store]")
  .argument("[channel]")
  .option("--state <STATE>", "show only the messages that are ready, running or delayed")
  .option(
    "--limit <N>",
    `show or requeue at most N messages (default: show ${DEFAULT_LIMIT}, requeue all)`,
    count("--limit"),
  )
  .option("--offset <N>", "skip the first N messages", count("--offset"))
  .option("--requeue", "move the dead letters in CHANNEL back to the channels that they came from")
  .option("--to <CHANNEL>", "with --requeue, move them to this channel instead")
  .option("--purge", "delete the ready and delayed messages of CHANNEL")
  .action(async (first: string | undefined, second: string | undefined, options: Options) => {
    const isStoreNamed = second === undefined && Boolean(options.store ?? process.env.PLASMID_STORE);
    const storeName = storeNameOf(isStoreNamed ? options : { ...options, store: first ?? options.store });
    // A lone argument equal to PLASMID_STORE names the store, as it would if the variable were not set.
    const name = isStoreNamed && (options.store !== undefined || first !== storeName) ? first : second;
    checkOptions(name, options);
    const convert = Boolean(options.requeue || options.purge);
    using store = openMessages(storeName, { directory: options.directory, mustExist: true, convert });
    if (name === undefined) return list(store, options);
    if (!options.requeue && !options.purge) return await show(store, name, options);
    using channel = openExistingChannel(store, name);
    if (options.requeue) await requeue(store, channel, options);
    else purge(channel, options);
  });

function checkOptions(name: string | undefined, options: Options): void {
  const action = options.requeue ? "--requeue" : options.purge ? "--purge" : "showing messages";
  for (const option of ["requeue", "purge", "to", "state", "limit", "offset"] as const) {
    if (options[option] === undefined) continue;
    if (name === undefined) throw new UsageError(`--${option} needs a channel: specify STORE and CHANNEL`);
    if (!ACCEPTED[action]!.includes(option)) throw new UsageError(`--${option} does not apply to ${action}`);
  }
  if (options.state !== undefined && !MESSAGE_STATES.includes(options.state))
    throw new UsageError(`--state needs ${MESSAGE_STATES.join(", ")}, not "${options.state}"`);
}

function list(store: Store, { json }: Options): void {
  const infos = channelReports(store);
  if (infos.length === 0) explainEmpty(`The store "${store.name}" has no channel.`);
  else if (!json)
    print(heading(channelColumns(["READY", "DELAYED", "RUNNING", "DROPPED", "RECEIVERS", "OLDEST"], "NAME")));
  for (const info of infos) print(json ? jsonText({ ...info, oldestMs: info.oldestMs ?? null }) : channelLine(info));
}

function channelLine(info: ChannelReport): string {
  const { name, ready, delayed, running, dropped, receivers, oldestMs } = info;
  const notes = [
    info.deadLetters > 0 && counted(info.deadLetters, "dead letter"),
    info.mode === "fanout" && "fanout",
    ready + delayed + running >= info.capacity && "full",
    info.ended && "ended",
  ].filter(note => note !== false);
  const figures = [ready, delayed, running, dropped, receivers, oldestMs === undefined ? "-" : formatAge(oldestMs)];
  return channelColumns(figures, `${printable(name)}${notes.length === 0 ? "" : `  (${notes.join(", ")})`}`);
}

function channelColumns(figures: readonly (number | string)[], name: string): string {
  return `${figures.map(figure => String(figure).padStart(9)).join(" ")}  ${name}`;
}

async function requeue(store: Store, channel: Channel, { to, limit, json }: Options): Promise<void> {
  if (to !== undefined) openExistingChannel(store, to).close();
  const { requeued, left } = await channel.requeue({ to, limit });
  if (json) printJson({ name: channel.name, requeued, left });
  else print(`requeued ${counted(requeued, "message")}${left === 0 ? "" : `, ${left} left`}`);
  if (left === 0 || requeued === limit) return;
  const reason =
    to === undefined
      ? "their source is full, has ended, or is unknown and needs --to"
      : "the target is full or has ended";
  throw new Failure(`some messages were not requeued: ${reason}`);
}

function purge(channel: Channel, { json }: Options): void {
  const purged = channel.purge();
  const { running } = channel.info();
  if (json) printJson({ name: channel.name, purged, running });
  else print(`purged ${counted(purged, "message")}${running === 0 ? "" : `, ${running} still running`}`);
}

async function show(store: Store, name: string, options: Options): Promise<void> {
  const { state, limit = DEFAULT_LIMIT, offset = 0, json } = options;
  const info = channelReport(store, name);
  const format = json ? (value: unknown) => toJson(value) : readableLine;
  // An error takes the place of the text, so that one bad message does not hide the others.
  const textOf = (message: unknown) => withDecoded(store, message, format).catch((error: Error) => error);
  const messages = await convertMessages(store, name, { state, limit, offset }, textOf);
  if (messages.length === 0) explainEmpty(`The channel "${name}" has no such message.`);
  else if (!json) print(heading(messageColumns("STATE", "AGE", "DUE IN", "ATTEMPTS", "SIZE", "VALUE")));
  for (const message of messages) print(json ? messageJson(message) : messageLines(message));
  const total = state === undefined ? info.ready + info.running + info.delayed : info[state];
  if (!json && messages.length === limit && total > offset + limit)
    print(`… and ${total - offset - limit} more: use --offset ${offset + limit}`);
}

function messageJson({ value, failure, ...rest }: MessageInfo): string {
  const fields = { ...rest, failure: failure ?? null };
  if (value instanceof Error) return jsonText({ ...fields, valueError: value.message });
  return `${jsonText(fields).slice(0, -1)},"value":${printable(String(value))}}`;
}

function messageLines({ state, attempts, ageMs, delayMs, bytes, failure, value }: MessageInfo): string {
  const text = printable(value instanceof Error ? `(not shown: ${value.message})` : String(value));
  const due = state === "delayed" ? formatAge(delayMs) : "-";
  const line = messageColumns(state, formatAge(ageMs), due, String(attempts), formatBytes(bytes), text);
  if (failure === undefined) return line;
  const { source, error = "no error was recorded" } = failure;
  const reason = error.length > MAX_ERROR_LENGTH ? `${error.slice(0, MAX_ERROR_LENGTH)}…` : error;
  return `${line}\n${printable(`  from ${source} after ${counted(failure.attempts, "attempt")}: ${reason}`)}`;
}

function messageColumns(state: string, age: string, due: string, tries: string, size: string, value: string): string {
  return `${state.padEnd(7)} ${age.padStart(7)} ${due.padStart(7)} ${tries.padStart(8)} ${size.padStart(10)}  ${value}`;
}
