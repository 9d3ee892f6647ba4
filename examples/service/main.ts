// A shop as a service: two web processes and a process for orders share settings, records, a cache, a queue and tasks.
// This process starts them, replaces those that die, and stops them at Ctrl-C. web.ts lists the routes.
// Run: node examples/service/main.ts   (Linux only; PORT=3000 serves on 3000 and 3001 instead of free ports)
import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { log, openShop, stopRequested } from "./shop.ts";

const RESTART_DELAY_MS = 100;

// The data lasts as long as some process has it open, so it outlives each of the others.
using _shop = openShop();
const children = new Set<ChildProcess>();
let isStopping = false;

async function supervise(file: string, ...args: string[]): Promise<void> {
  while (!isStopping) {
    const child = fork(new URL(file, import.meta.url), args);
    children.add(child);
    const [code, signal] = await once(child, "exit");
    children.delete(child);
    if (code === 0) return;
    log("died", { child: child.pid, code, signal });
    await setTimeout(RESTART_DELAY_MS);
  }
}

const port = Number(process.env.PORT ?? 0);
const parts = [supervise("web.ts", `${port}`), supervise("web.ts", `${port && port + 1}`), supervise("orders.ts")];
await stopRequested();
isStopping = true;
for (const child of children) child.kill();
await Promise.all(parts);
