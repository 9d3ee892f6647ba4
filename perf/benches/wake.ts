/**
 * Measures the latency from sealing an object until a waiting process has its value. `get` and `follow` are compared
 * with Bun's IPC, and `getSync` with a FIFO read. Each message contains the time at which it was sent. Measured
 * messages are 1 to 3 ms apart, so the receiver sleeps in between. Latency is measured both before (cold) and after
 * (warm) a burst of warm-up messages.
 */
import { closeSync, openSync, rmSync, writeSync } from "node:fs";
import { join } from "node:path";
import { destroyStore, directory, newStore, times } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nowNs } from "../run/limits.ts";
import { report } from "../run/report.ts";
import { timeText } from "../stats/format.ts";
import { Histogram } from "../stats/histogram.ts";
import { sampleOf } from "../stats/sample.ts";
import { wakeName } from "./children/wake-name.ts";

const COLD = times(200);
/** How many unmeasured messages are sent in a burst, so that the JIT compiles the sender and the receiver. */
const WARM_UP = times(4_000, 2_000);
const WARM_UP_EVERY_NS = 150_000;
const WARM = times(1_000);
const COUNT = COLD + WARM_UP + WARM;
const ROUNDS = 3;
const store = newStore({ capacity: "16MiB" });

type Send = (i: number) => void;

interface Latencies {
  cold: number[];
  warm: number[];
}

/** Sends all messages to a ready child, and returns their latencies in µs. */
async function measure(child: Child, send: Send): Promise<Latencies> {
  for (let i = 0; i < COUNT; i++) {
    if (i < COLD || i >= COLD + WARM_UP) await Bun.sleep(1 + 2 * Math.random());
    else for (const next = nowNs() + WARM_UP_EVERY_NS; nowNs() < next;) await new Promise(setImmediate);
    send(i);
  }
  const results = await child.receive<(number | null)[]>();
  const seen = (part: (number | null)[]) => part.filter(us => us !== null);
  return { cold: seen(results.slice(0, COLD)), warm: seen(results.slice(-WARM)) };
}

async function throughStore(mode: "get" | "getSync"): Promise<Latencies> {
  await using child = new Child("waker", [mode, store.name, String(COUNT)]);
  await child.receive();
  const results = await measure(child, i => {
    const draft = store.allocateUnsafe(Float64Array, 1, { name: wakeName(mode, i), replace: true });
    draft.view[0] = nowNs();
    draft.seal();
  });
  for (let i = 0; i < COUNT; i++) store.free(wakeName(mode, i));
  return results;
}

async function throughName(): Promise<Latencies> {
  const name = wakeName("follow", 0);
  await using child = new Child("waker", ["follow", store.name, String(COUNT)]);
  await child.receive();
  const results = await measure(child, i => {
    const draft = store.allocateUnsafe(Float64Array, 2, { name, replace: true });
    draft.view.set([nowNs(), i]);
    draft.seal();
  });
  store.free(name);
  return results;
}

async function throughIpc(): Promise<Latencies> {
  await using child = new Child("waker", ["ipc", "-", String(COUNT)], { ipc: true });
  await child.receive();
  return await measure(child, () => child.sendIpc(nowNs()));
}

async function throughFifo(): Promise<Latencies> {
  const path = join(directory, "fifo");
  Bun.spawnSync(["mkfifo", path]);
  await using child = new Child("waker", ["fifo", path, String(COUNT)]);
  await child.receive();
  const fd = openSync(path, "w");
  const sent = new Float64Array(1);
  const bytes = new Uint8Array(sent.buffer);
  const results = await measure(child, () => {
    sent[0] = nowNs();
    writeSync(fd, bytes);
  });
  closeSync(fd);
  rmSync(path);
  return results;
}

const results: Record<"get" | "getSync" | "follow" | "ipc" | "fifo", Latencies> = {
  get: { cold: [], warm: [] },
  follow: { cold: [], warm: [] },
  getSync: { cold: [], warm: [] },
  ipc: { cold: [], warm: [] },
  fifo: { cold: [], warm: [] },
};
const transports = {
  get: () => throughStore("get"),
  follow: throughName,
  ipc: throughIpc,
  getSync: () => throughStore("getSync"),
  fifo: throughFifo,
};
for (let round = 0; round < ROUNDS; round++) {
  for (const transport of ["get", "follow", "ipc", "getSync", "fifo"] as const) {
    const { cold, warm } = await transports[transport]();
    results[transport].cold.push(...cold);
    results[transport].warm.push(...warm);
  }
}
destroyStore(store);

function reportLatency(what: string, ours: Latencies, peer: string, peers: Latencies): void {
  const measured = sampleOf(ours.warm);
  const baseline = sampleOf(peers.warm);
  const cold = [ours, peers].map(transport => timeText(sampleOf(transport.cold).median * 1e3));
  const latencies = new Histogram();
  for (const value of ours.warm) latencies.record(value * 1e3);
  const at = (q: number) => timeText(latencies.quantile(q));
  report({
    what,
    unit: "µs",
    measured,
    limit: { what: peer, measured: baseline },
    note: `cold ${cold.join(" vs ")}; p99 ${at(0.99)}, p99.9 ${at(0.999)}, max ${timeText(latencies.max)}`,
    latencies: latencies.toJSON(),
  });
}
reportLatency("seal to get in another process, event loop", results.get, "a message of Bun's IPC", results.ipc);
reportLatency("seal to getSync in another process", results.getSync, "a read from a FIFO", results.fifo);
reportLatency(
  "replace until a follower in another process sees it",
  results.follow,
  "a message of Bun's IPC",
  results.ipc,
);
