/** A readable record of a schedule. */

import type { Effect, Event, Message } from "../../../src/cluster/tasks/state-machine/events.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import { OUTDATED_MESSAGES } from "./outdated.ts";

/** A long trace is printed with this many lines from its start, and as many from its end. */
const PRINTED_LINES = 150;

export class Trace {
  readonly lines: string[] = [];

  add(now: number, who: string, text: string | undefined): void {
    if (text !== undefined) this.lines.push(`${now.toFixed(1).padStart(9)} ms  ${who}  ${text}`);
  }

  toString(): string {
    const { lines } = this;
    const omitted = lines.length - 2 * PRINTED_LINES;
    return (omitted > 0 ? lines.toSpliced(PRINTED_LINES, omitted, `(${omitted} more lines)`) : lines).join("\n");
  }
}

/** Returns undefined for timers, heartbeats and the like. */
export function describe(item: Event | Effect, indent = ""): string | undefined {
  const details = detailsOf(item);
  return details && `${indent}${item.type} ${details}`;
}

function detailsOf(item: Event | Effect): string | undefined {
  if (["tick", "setTick", "dispatch", "read", "send", "prepared", "scheduled"].includes(item.type)) return undefined;
  if (item.type === "sent") return item.reply === undefined ? `to ${item.node}, but failed` : undefined;
  if (item.type === "offers") return item.offers.map(({ owner, id }) => `${owner}#${id}`).join(" ") || undefined;
  if (item.type === "schedule") return `${item.event.type} ${"job" in item.event ? item.event.job.call.task : ""}`;
  if (item.type === "recall") return item.jobs.map(({ call }) => call.task).join(" ") || undefined;
  if ("offer" in item) return `#${item.offer.id} in ${item.stream}, for the group "${item.offer.lane}"`;
  if ("job" in item) return `${item.job.call.task} (job ${item.job.number}) ${"node" in item ? (item.node ?? "") : ""}`;
  if ("guest" in item) return `${(item.guest.grant.call as TaskCall).task} ${"reason" in item ? item.reason : ""}`;
  if (item.type !== "received") return fieldsOf(item);
  const { from, to = "?", sequence, messages } = item.batch;
  const news = messages.filter(isNews).map(describeMessage);
  return news.length > 0 || sequence === 0 ? `${from} → ${to} #${sequence}: ${news.join("; ")}` : undefined;
}

function isNews(message: Message): boolean {
  return message.type !== "ping" && message.type !== "pong" && !OUTDATED_MESSAGES.includes(message);
}

function describeMessage(message: Message): string {
  if (message.type === "command")
    return `command ${message.number} ${fieldsOf({ ...(message.body as object), invocation: undefined } as object)}`;
  if (message.type !== "grant") return `${message.type} ${fieldsOf(message)}`;
  return `grant [${message.grants.map(({ call, number }) => `${(call as TaskCall).task} (job ${number})`).join(", ")}]`;
}

export function fieldsOf({ type: _, ...fields }: { type?: string } & object): string {
  return JSON.stringify(fields, (_, value) => (value === Infinity ? "forever" : value)).replaceAll('"', "");
}
