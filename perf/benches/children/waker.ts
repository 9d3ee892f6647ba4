/**
 * Waits for messages from the benchmark, and responds with each one's latency in µs. Arguments: mode, store, count. The
 * modes are `get`, `getSync` and `follow` on the store, `ipc` for Bun's IPC, and `fifo`, which takes a path instead of
 * a store. `follow` sees only the newest value, so skipped messages are reported as null.
 */
import { closeSync, openSync, readSync } from "node:fs";
import { openStore } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import { nowNs } from "../../run/limits.ts";
import { wakeName } from "./wake-name.ts";

const [mode, address, times] = process.argv.slice(2) as ["get" | "getSync" | "follow" | "ipc" | "fifo", string, string];
const count = Number(times);
const latencies: number[] = [];
const record = (sentNs: number) => latencies.push((nowNs() - sentNs) / 1e3);

const modes = {
  async get() {
    using store = openStore(address);
    respond("ready");
    for (let i = 0; i < count; i++) record((await store.get<Float64Array>(wakeName(mode, i)))[0]!);
  },
  getSync() {
    using store = openStore(address);
    respond("ready");
    for (let i = 0; i < count; i++) record(store.getSync<Float64Array>(wakeName(mode, i))[0]!);
  },
  async follow() {
    using store = openStore(address);
    respond("ready");
    latencies.length = count;
    for await (const message of store.follow<Float64Array>(wakeName(mode, 0))) {
      const [sentNs, i] = message!;
      latencies[i!] = (nowNs() - sentNs!) / 1e3;
      if (i === count - 1) break;
    }
  },
  async ipc() {
    const { promise, resolve } = Promise.withResolvers<void>();
    process.on("message", sentNs => {
      record(sentNs as number);
      if (latencies.length === count) resolve();
    });
    respond("ready");
    await promise;
    process.disconnect?.();
  },
  fifo() {
    respond("ready");
    const fd = openSync(address, "r");
    const sent = new Float64Array(1);
    const bytes = new Uint8Array(sent.buffer);
    for (let i = 0; i < count; i++) {
      readSync(fd, bytes);
      record(sent[0]!);
    }
    closeSync(fd);
  },
};
await modes[mode]();
respond(latencies);
