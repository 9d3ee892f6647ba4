// A work queue whose worker is killed in the middle of a job: another worker retries the job.
// Run: node examples/work-queue.ts
// Output:
//   job 5 completed on attempt 2
//   20 jobs completed, 0 remaining
//
// Output within one process:
//   no worker is killed, because all of them run in this process
//   20 jobs completed, 0 remaining
import { Store } from "plasmid-store";
import { Channel } from "plasmid-store/channel";
import { isPart, startPart } from "./support/start-part.ts";

interface Work {
  id: number;
  rows: Float64Array;
}

interface Result {
  id: number;
  sum: number;
  attempts: number;
}

/** Runs one worker in its own process. */
export async function work(name: string): Promise<void> {
  using store = Store.open(name);
  using jobs = Channel.open<Work>(store, "jobs");
  using results = Channel.open<Result>(store, "results");
  await jobs.each(async ({ id, rows }, job) => {
    if (id === 5 && job.attempts === 1 && store.shared) process.kill(process.pid, "SIGKILL");
    // Delivery is at least once: if a worker dies after sending its result but before the job is acknowledged, the
    // result arrives twice. The main process ignores the duplicate.
    const sum = rows.reduce((a, b) => a + b, 0);
    await results.send({ id, sum, attempts: job.attempts });
  });
}

if (!isPart) {
  using store = Store.open("work-queue", { capacity: "64MiB", lifetime: "last-close" });
  using jobs = Channel.open<Work>(store, "jobs", { capacity: 8 });
  using results = Channel.open<Result>(store, "results");
  if (!store.shared) console.log("no worker is killed, because all of them run in this process");
  const workers = [1, 2].map(() => startPart(store, import.meta, work));
  const sending = (async () => {
    for (let id = 1; id <= 20; id++) await jobs.send({ id, rows: new Float64Array(100_000).fill(id) });
    jobs.end();
  })();
  const done = new Map<number, number>();
  for await (const { id, sum, attempts } of results) {
    done.set(id, sum);
    if (attempts > 1) console.log(`job ${id} completed on attempt ${attempts}`);
    if (done.size === 20) break;
  }
  await Promise.all([sending, ...workers]);
  console.log(`${done.size} jobs completed, ${jobs.length} remaining`);
}
