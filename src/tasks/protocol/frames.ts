/** Messages as the frames of a ring. Most are JSON, but the two that every task needs are plain numbers. */
import { attempt } from "../../base/attempt.ts";
import type { WorkerCommands, WorkerReports } from "./messages.ts";
import type { Frame } from "./ring.ts";

const Kind = { JSON: 1, RUN: 2, DONE: 3 } as const;

const NO_NUMBERS: readonly number[] = [];

/** A message's `values` become the frame's bytes, where they need no escapes. */
export function frameOf(message: Partial<WorkerCommands["run"] & WorkerReports["done"]>): Frame {
  const { run, done, values: bytes = "" } = message;
  if (run !== undefined && countFields(message) === 2) return { kind: Kind.RUN, numbers: run, text: "", bytes };
  if (done !== undefined && countFields(message) === 3)
    return { kind: Kind.DONE, numbers: [...done, message.ms!, message.rss!], text: "", bytes };
  const text = JSON.stringify(bytes === "" ? message : { ...message, values: "" });
  return { kind: Kind.JSON, numbers: NO_NUMBERS, text, bytes };
}

// Shows whether a message has any of its optional fields.
function countFields(message: Readonly<Record<string, unknown>>): number {
  let count = 0;
  for (const key in message) if (message[key] !== undefined) count++;
  return count;
}

/** Returns undefined for a damaged frame. */
export function messageOf({ kind, numbers, text, bytes }: Frame): object | undefined {
  if (kind === Kind.RUN) return { run: numbers, values: bytes } satisfies WorkerCommands["run"];
  if (kind === Kind.DONE)
    return { done: numbers.slice(0, -2), ms: numbers.at(-2)!, rss: numbers.at(-1)! } satisfies WorkerReports["done"];
  const message = text.startsWith("{") ? attempt(() => JSON.parse(text) as { values?: string }) : undefined;
  if (message?.values !== undefined) message.values = bytes;
  return message;
}
