/**
 * Message throughput to another process through a channel (single and batched), compared with Bun's IPC, a FIFO and
 * postMessage to a Worker. Timed from the first send until the last message arrives. Each round runs every transport
 * once.
 */
import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { Channel } from "../../src/channel/index.ts";
import { destroyStore, directory, newStore, rounds } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nowNs } from "../run/limits.ts";
import { against, report } from "../run/report.ts";

const BATCH = 64;

/** Sends `count` messages, and returns the time at which the last one arrived. */
type Transport = (message: Uint8Array, count: number) => Promise<number>;

const store = newStore({ capacity: "256MiB" });
const channel = Channel.open<Uint8Array>(store, "messages");
const fifo = join(directory, "messages");
Bun.spawnSync(["mkfifo", fifo]);

await using channelChild = new Child("message-receiver", ["channel", store.name]);
await using ipcChild = new Child("message-receiver", ["ipc", "-"], { ipc: true });
await using fifoChild = new Child("message-receiver", ["fifo", fifo]);
const worker = new Worker(new URL("children/message-thread.ts", import.meta.url).href);
const fd = openSync(fifo, "w");
await Promise.all([channelChild, ipcChild, fifoChild].map(child => child.receive()));

const transports: Record<string, Transport> = {
  async single(message, count) {
    const last = channelChild.request<number>({ count, bytes: message.length });
    for (let i = 0; i < count; i++) await channel.send(message);
    return last;
  },
  async batches(message, count) {
    const last = channelChild.request<number>({ count, bytes: message.length });
    const list = Array.from({ length: BATCH }, () => message);
    for (let i = 0; i < count; i += BATCH) await channel.sendMany(list.slice(0, count - i));
    return last;
  },
  async ipc(message, count) {
    const last = ipcChild.request<number>({ count, bytes: message.length });
    const flushBytes = 1 << 16;
    for (let i = 0, sent = 0; i < count; i++) {
      ipcChild.sendIpc(message);
      sent += message.length;
      // Bun's IPC only flushes when the event loop runs.
      if (sent >= flushBytes) await new Promise(setImmediate);
      if (sent >= flushBytes) sent = 0;
    }
    return last;
  },
  async fifo(message, count) {
    const last = fifoChild.request<number>({ count, bytes: message.length });
    for (let i = 0; i < count; i++) writeSync(fd, message);
    return last;
  },
  async postMessage(message, count) {
    const last = new Promise<number>(resolve => {
      worker.onmessage = ({ data }) => resolve(data as number);
    });
    worker.postMessage(count);
    for (let i = 0; i < count; i++) worker.postMessage(message);
    return last;
  },
};

/** Returns each transport's messages per second, one value per round. */
async function measure(bytes: number, count: number): Promise<Record<string, number[]>> {
  const message = new Uint8Array(bytes).fill(1);
  const rates = Object.fromEntries(Object.keys(transports).map(name => [name, [] as number[]]));
  for (const round of rounds(15, 1)) {
    for (const [name, transport] of Object.entries(transports)) {
      const start = nowNs();
      const rate = (count * 1e9) / ((await transport(message, count)) - start);
      if (round >= 0) rates[name]!.push(rate);
    }
  }
  return rates;
}

function row(what: string, rates: number[], peer: string, others: number[]): void {
  report({ what, ...against(peer, "/s", rates, others) });
}

const small = await measure(1024, 30_000);
const { single, batches, ipc, fifo: pipe, postMessage } = small as Record<string, number[]> & typeof small;
row("channel, 1 KiB, one at a time", single!, "Bun's IPC", ipc!);
row("channel, 1 KiB, in batches", batches!, "FIFO", pipe!);
row("  to a Worker by postMessage", postMessage!, "Bun's IPC", ipc!);
const large = await measure(1 << 20, 200);
row("channel, 1 MiB", large.single!, "Bun's IPC", large.ipc!);
row("channel, 1 MiB, in batches", large.batches!, "FIFO", large.fifo!);
row("  to a Worker by postMessage", large.postMessage!, "Bun's IPC", large.ipc!);

worker.terminate();
closeSync(fd);
rmSync(fifo);
channel.close();
destroyStore(store);
