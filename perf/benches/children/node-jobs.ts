/** Runs on Bun and on Node.js. Measures the items per second of maps. A pool's workers run this file too. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { isWorker, Pool, task } from "../../../src/tasks/index.ts";
import { directory, rounds } from "../../run/bench.ts";
import { respond } from "../../run/child.ts";
import * as functions from "../../tasks/everyday-jobs.ts";

/** The items per second in each round. */
export interface JobRates {
  job: string;
  ours: number[];
  peers: Record<string, number[]>;
}

type Job = [name: keyof typeof functions, count: number, itemAt: (index: number) => unknown];

const WORKERS = 2;
const PEER_IN_FLIGHT = 8;

export const tasks = Object.fromEntries(
  Object.entries(functions).map(([name, run]) => [name, task(import.meta, name, run as (item: unknown) => unknown)]),
);

function jobsIn(root: string): Record<string, Job> {
  const read = (path: string) => readFileSync(join(root, "node_modules", path), "utf8");
  const movies: object[] = JSON.parse(read("vega-datasets/data/movies.json"));
  const kinds: { examples: object[] }[] = JSON.parse(read("@octokit/webhooks-examples/api.github.com/index.json"));
  const hooks = kinds.flatMap(({ examples }) => examples);
  const lines = movies.map(movie => JSON.stringify(movie));
  const prose = read("piscina/README.md").repeat(40);
  const images = Array.from({ length: 8 }, (_, i) => Buffer.alloc(300_000, i));
  const slices = (all: string | unknown[], length: number) => (index: number) => {
    const start = (index * length) % (all.length - length);
    return all.slice(start, start + length);
  };
  return {
    "square a number": ["square", 10_000, index => index],
    "route a webhook": ["route", 2500, index => hooks[index % hooks.length]],
    "count the words of 8 KB": ["words", 800, slices(prose, 8000)],
    "change 200 KB of text": ["upper", 200, slices(prose, 200_000)],
    "parse 200 lines": ["parse", 300, slices(lines, 200)],
    "enrich 200 records": ["enrich", 300, slices(movies, 200)],
    "embed 32 texts": ["embed", 400, slices(lines, 32)],
    "shrink 300 KB": ["shrink", 1500, index => images[index % images.length]],
  };
}

async function* inOrder(items: Iterable<unknown>, run: (item: unknown) => Promise<unknown>): AsyncGenerator<unknown> {
  const running: Promise<unknown>[] = [];
  for (const item of items) if (running.push(run(item)) === PEER_IN_FLIGHT) yield await running.shift();
  yield* running;
}

async function rateOf(results: AsyncIterable<unknown>): Promise<number> {
  const start = performance.now();
  let count = 0;
  for await (const _ of results) count++;
  return (1000 * count) / (performance.now() - start);
}

async function measure(root: string): Promise<JobRates[]> {
  await using stack = new AsyncDisposableStack();
  const { Piscina } = await import("piscina");
  const peerWith = (concurrentTasksPerWorker: number) => {
    const filename = join(root, "perf/tasks/everyday-jobs.ts");
    const peer = new Piscina({ filename, minThreads: WORKERS, maxThreads: WORKERS, concurrentTasksPerWorker });
    return stack.adopt(peer, () => peer.destroy());
  };
  const peers = { "piscina, one task per thread": peerWith(1), "piscina, two tasks per thread": peerWith(2) };
  const pool = stack.use(
    await Pool.open(`jobs-${process.pid}`, { directory, workers: WORKERS, lifetime: "last-close" }),
  );
  const all: JobRates[] = [];
  for (const [job, [name, count, itemAt]] of Object.entries(jobsIn(root))) {
    const items = () => new Array(count).keys().map(itemAt);
    const rates: JobRates = { job, ours: [], peers: {} };
    for (const round of rounds(5, 1)) {
      const ours = await rateOf(pool.mapIterable(tasks[name]!, items()));
      if (round >= 0) rates.ours.push(ours);
      for (const [label, peer] of Object.entries(peers)) {
        const rate = await rateOf(inOrder(items(), item => peer.run(item, { name })));
        if (round >= 0) rates.peers[label] = [...(rates.peers[label] ?? []), rate];
      }
    }
    all.push(rates);
  }
  return all;
}

// Not awaited, because a worker must finish loading this module.
if (!isWorker) void measure(process.argv[2]!).then(respond);
