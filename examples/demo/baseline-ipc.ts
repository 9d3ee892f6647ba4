/** Baseline: Bun's IPC serializes the columns, sends them over a socket and deserializes them. */
import { Child } from "./child.ts";
import { now } from "./clock.ts";
import { type Columns, sum } from "./flights.ts";
import { memoryOf } from "./memory.ts";
import { receive, send } from "./parent.ts";
import type { Transfer } from "./transfer.ts";

interface Received {
  receivedAt: number;
  delayMinutes: number;
}

export async function transferByIpc(columns: Columns, directory: string): Promise<Transfer> {
  const child = new Child("the IPC receiver", "baseline-ipc.ts", directory);
  await child.next();
  const before = memoryOf(child.pid).own;
  const start = now();
  child.send(columns);
  const sent = now();
  const { receivedAt, delayMinutes } = await child.next<Received>();
  const privateBytes = memoryOf(child.pid).own - before;
  await child.release();
  return {
    sendMs: sent - start,
    arriveMs: receivedAt - start,
    extraReceiverMs: receivedAt - start,
    privateBytes,
    delayMinutes,
  };
}

if (import.meta.main) {
  const pending = receive<Columns>();
  send("waiting");
  const columns = await pending;
  const receivedAt = now();
  send({ receivedAt, delayMinutes: sum(columns.delay) } satisfies Received);
}
