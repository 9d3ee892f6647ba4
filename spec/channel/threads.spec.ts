import { expect, test } from "bun:test";
import { join } from "node:path";
import { Channel } from "../../src/channel/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { type Body, startProcess, startWorker } from "../store/process.ts";
import { holdTimers } from "../support/held-timers.ts";

cleanUpAfterEach();

const MODULE = join(import.meta.dir, "..", "..", "src", "channel", "index.ts");

/** Leases messages, reports each, and finishes the even ones. The odd ones stay leased. */
const leaseEven: Body<[string, string, string]> = async ({ plasmid, say }, module, directory, name) => {
  const { Channel } = (await import(module)) as typeof import("../../src/channel/index.ts");
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  for await (const job of Channel.open<number>(store, "jobs").leased()) {
    if (job.value % 2 === 0) job.done();
    say(job.value);
  }
};

test("a Worker receives messages, and its leases end when it ends", async () => {
  const store = freshStore();
  using channel = Channel.open<number>(store, "jobs");
  const worker = startWorker(leaseEven, MODULE, directory, store.name);
  await channel.sendMany([1, 2, 3, 4]);
  const seen = [await worker.next(), await worker.next(), await worker.next(), await worker.next()];
  expect([seen, channel.length, channel.receivers]).toEqual([[1, 2, 3, 4], 2, 1]);
  await worker.end();
  channel.end();
  expect(await Array.fromAsync(channel)).toEqual([1, 3]);
});

test("a waiting receiver gets the messages of a killed receiver immediately", async () => {
  const store = freshStore();
  using channel = Channel.open<number>(store, "jobs");
  const child = startProcess(leaseEven, MODULE, directory, store.name);
  await channel.send(1);
  expect(await child.json<number>()).toBe(1);
  using _timers = holdTimers(1000);
  const next = channel[Symbol.asyncIterator]().next();
  await Bun.sleep(20);
  await child.kill();
  expect((await next).value).toBe(1);
});
