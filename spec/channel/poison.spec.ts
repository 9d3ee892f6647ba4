import { expect, test } from "bun:test";
import { join } from "node:path";
import { Channel } from "../../src/channel/index.ts";
import { Counter } from "../../src/sync/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { type Body, startProcess } from "../store/process.ts";
import { scaled } from "../support/long.ts";
import { until } from "../support/until.ts";
import { advanceClock, HOUR } from "./clock.ts";

cleanUpAfterEach();

const SOURCE = join(import.meta.dir, "..", "..", "src");

const numbers = (count: number) => Array.from({ length: count }, (_, i) => i);

/** Runs `loops` loops. Message 3 kills the process, or hangs it; the others are forwarded with their attempts. */
const poisoned: Body<[string, string, string, number, string]> = async (
  { plasmid, say },
  source,
  directory,
  name,
  loops,
  fate,
) => {
  const { Channel } = (await import(`${source}/channel/index.ts`)) as typeof import("../../src/channel/index.ts");
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const [jobs, results] = [Channel.open<number>(store, "jobs"), Channel.open(store, "results")];
  const work = async (value: number, job: { attempts: number }) => {
    await Bun.sleep(value === 3 ? 1 : 5);
    if (value !== 3) return void results.trySend([value, job.attempts]);
    say("fails");
    if (fate === "kills") process.kill(process.pid, "SIGKILL");
    Bun.sleepSync(3_600_000);
  };
  const options = { concurrency: 4 / loops, maxAttempts: 2, deadLetter: "failed", leaseTimeout: "1h" };
  await Promise.all(Array.from({ length: loops }, () => jobs.each(work, options)));
  say("finished");
};

test.each([
  ["kills", 1],
  ["kills", 4],
  ["hangs", 1],
] as const)(
  "a message that %s a worker with %d loops uses up only its own attempts",
  async (fate, loops) => {
    const store = freshStore();
    using jobs = Channel.open<number>(store, "jobs");
    await jobs.sendMany(numbers(8));
    jobs.end();
    let failures = 0;
    for (; failures < 5; failures++) {
      const worker = startProcess(poisoned, SOURCE, directory, store.name, loops, fate);
      if ((await worker.line()) === "finished") break;
      if (fate === "kills") await worker.kill();
      else advanceClock(store, "jobs", 2 * HOUR);
    }
    const [results, failed] = ["results", "failed"].map(name => Channel.open(store, name));
    await Promise.all([results!.end(), failed!.end()]);
    expect((await Array.fromAsync(results!)).sort()).toEqual([0, 1, 2, 4, 5, 6, 7].map(value => [value, 1]));
    expect(await Array.fromAsync(failed!)).toEqual([3]);
    // The first failure does not count, unless the others happened to finish before it.
    expect([2, 3]).toContain(failures);
  },
  60_000,
);

/** Passes messages back and forth between two channels, each of which is the other's dead-letter channel. */
const juggle: Body<[string, string, string]> = async ({ plasmid }, source, directory, name) => {
  const { Channel } = (await import(`${source}/channel/index.ts`)) as typeof import("../../src/channel/index.ts");
  const { Counter } = (await import(`${source}/sync/index.ts`)) as typeof import("../../src/sync/index.ts");
  const store = plasmid.Store.open(name, { directory, mustExist: true });
  const deliveries = new Counter(store, "deliveries");
  const pass = async (from: string, deadLetter: string) => {
    for await (const job of Channel.open(store, from).leased({ maxAttempts: 2, deadLetter, leaseTimeout: "1h" })) {
      job.retry({ delay: Number(deliveries.add() % 50n === 0n) });
    }
  };
  await Promise.all([pass("a", "b"), pass("b", "a")]);
};

test("killed workers neither lose nor duplicate messages that they delay and move", async () => {
  const store = freshStore();
  const channels = ["a", "b"].map(name => Channel.open<number>(store, name));
  const deliveries = new Counter(store, "deliveries");
  await channels[0]!.sendMany(numbers(200));
  for (let round = 0; round < scaled(3, 30); round++) {
    const goal = deliveries.value + 2000n;
    const workers = [1, 2].map(() => startProcess(juggle, SOURCE, directory, store.name));
    await until(() => deliveries.value > goal);
    for (const worker of workers) await worker.kill();
    expect(channels[0]!.length + channels[1]!.length).toBe(200);
  }
  for (const channel of channels) channel.end();
  const left = await Promise.all(channels.map(channel => Array.fromAsync(channel)));
  expect(left.flat().sort((a, b) => a - b)).toEqual(numbers(200));
  store.check();
}, 120_000);
