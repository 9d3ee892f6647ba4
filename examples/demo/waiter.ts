/** A reader process that waits for objects before they exist, to measure wake-up latency. Spawned by run.ts. */
import { Store } from "plasmid-store";
import { type Interval, interval } from "./bootstrap.ts";
import { now } from "./clock.ts";
import { type Flights, storeName, sum } from "./flights.ts";
import * as parent from "./parent.ts";
import type { Port } from "./partner.ts";

export interface OpenReport {
  openMs: number;
}
/** `wokeAt` is when this process received the flights. `delayMinutes` is the sum of their delays, as a checksum. */
export interface FlightsReport {
  wokeAt: number;
  delayMinutes: number;
}
export interface TicksReport {
  wakeMs: number[];
}
export interface DrawsReport {
  wokeAt: number;
  readMs: number;
  interval: Interval;
}

/** Keeps the received arrays from being garbage collected until this process's memory has been measured. */
const held: unknown[] = [];

/** Waits for the flights, then for `ticks` small objects, and then for the large one. */
export async function waitForAll(directory: string, ticks: number, { send, receive }: Port): Promise<void> {
  const started = now();
  const store = Store.open(storeName, { directory, mustExist: true });
  const openMs = now() - started;

  const pending = store.get<Flights>("flights");
  send({ openMs } satisfies OpenReport);
  const flights = await pending;
  const wokeAt = now();
  send({ wokeAt, delayMinutes: sum(flights.columns.delay) } satisfies FlightsReport);
  await receive();

  const wakeMs: number[] = [];
  for (let i = 0; i < ticks; i++) {
    const sentAt = await store.get<number>(`ticks/${i}`);
    wakeMs.push(now() - sentAt);
  }
  const pendingDraws = store.get<Int16Array>("draws");
  send({ wakeMs } satisfies TicksReport);
  const draws = await pendingDraws;
  const drawsAt = now();
  const found = interval(draws, flights.about.totals.flights);
  held.push(flights, draws);
  send({
    wokeAt: drawsAt,
    readMs: now() - drawsAt,
    interval: found,
  } satisfies DrawsReport);
}

if (import.meta.main) await waitForAll(parent.directory, Number(process.argv[3]), parent);
