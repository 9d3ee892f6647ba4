/**
 * Runs on Node.js. Sends 64 MiB from its heap to a waiting process, through a store and through IPC. The time ends when
 * the receiver has read every page.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { type Arrival, sumOfPages } from "../../peers/transports.ts";
import { destroyStore, newStore, rounds, times } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { randomFrom, shuffle } from "../../stats/random.ts";

export interface Payload {
  /** On the monotonic clock, which Node.js processes share. */
  startNs: bigint;
  bytes: Uint8Array;
}

const SETTLE_MS = 100;

const store = newStore({ capacity: "256MiB" });
let sent = 0;
const startReceiver = (...args: string[]) =>
  fork(new URL("node-receiver.js", import.meta.url), args, { serialization: "advanced" });
const receivers = { plasmid: startReceiver(store.name), ipc: startReceiver() };
await Promise.all(Object.values(receivers).map(receiver => once(receiver, "message")));

async function send(transport: keyof typeof receivers, bytes: Uint8Array): Promise<Arrival> {
  const payload: Payload = { startNs: process.hrtime.bigint(), bytes };
  if (transport === "ipc") receivers.ipc.send(payload);
  else store.put(payload, { name: `handed/${sent}` });
  const [arrival] = await once(receivers[transport], "message");
  // A later put reuses the pages, once the receiver has collected its view.
  if (transport === "plasmid") store.free(`handed/${sent++}`);
  return arrival;
}

const ms = { plasmid: [] as number[], ipc: [] as number[] };
const bytes = new Uint8Array(2 ** 26);
const random = randomFrom(1);
// The first twelve large puts of a process try the ways to copy.
for (const round of rounds(times(30), 12)) {
  bytes.fill(round + 100);
  for (const transport of shuffle<keyof typeof ms>(["plasmid", "ipc"], random)) {
    // Let the processes finish collecting the garbage of the last transfer.
    await setTimeout(SETTLE_MS);
    const { ns, sum } = await send(transport, bytes);
    if (sum !== sumOfPages(bytes)) throw new Error(`${transport} delivered the wrong bytes`);
    if (round >= 0) ms[transport].push(ns / 1e6);
  }
}
for (const receiver of Object.values(receivers)) receiver.kill();
destroyStore(store);
respond(ms);
