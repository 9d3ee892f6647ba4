/** A BullMQ worker. Arguments: the Redis socket and the queue name. */
import { Worker } from "bullmq";
import { respond } from "../run/child.ts";

const [socket, queue] = process.argv.slice(2) as [string, string];
const worker = new Worker(queue, async () => 0, { connection: { path: socket }, concurrency: 50 });
await worker.waitUntilReady();
respond("ready");
await Bun.stdin.text();
await worker.close(true);
process.exit(0);
