/**
 * A child process of the `contention` benchmark. It responds once after warming up, then answers each request by
 * running a workload for a fixed time (a window). The work runs on its main thread, or in `settings.workers` Workers.
 */

import type { WindowRequest, WindowResult } from "../../contention/contender.ts";
import type { ContenderSettings } from "../../contention/pool.ts";
import { requests, respond } from "../../run/child.ts";
import { contenderOf } from "./contender-of.ts";

const settings: ContenderSettings = JSON.parse(process.argv[2]!);

/** Starts a Worker and returns a function that runs one timed workload in it. A Worker error exits this process. */
async function startWorker(thread: number): Promise<(request: WindowRequest) => Promise<WindowResult | undefined>> {
  const worker = new Worker(new URL("./contender-worker.ts", import.meta.url));
  const next = () =>
    new Promise<WindowResult | undefined>(resolve => {
      worker.onmessage = ({ data }: MessageEvent<WindowResult | undefined>) => resolve(data);
    });
  worker.onerror = ({ message }) => {
    console.error(message);
    process.exit(1);
  };
  const ready = next();
  worker.postMessage({ ...settings, thread });
  await ready;
  return request => {
    const result = next();
    worker.postMessage(request);
    return result;
  };
}

async function start(): Promise<(request: WindowRequest) => Promise<(WindowResult | undefined)[]>> {
  if (settings.workers === 0) {
    const contender = contenderOf(settings);
    return async request => [contender.runWindow(request)];
  }
  const threads = Array.from({ length: settings.workers }, (_, i) => settings.thread + i);
  const workers: Awaited<ReturnType<typeof startWorker>>[] = [];
  for (const thread of threads) workers.push(await startWorker(thread));
  return request => Promise.all(workers.slice(0, request.threads.length).map(runWindow => runWindow(request)));
}

const runWindow = await start();
respond("ready");
for await (const request of requests<WindowRequest>()) {
  const results = await runWindow(request);
  if (results.includes(undefined)) break;
  respond(results);
}
// Exit explicitly, because the Workers would keep the process alive.
process.exit();
