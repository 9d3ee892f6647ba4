/**
 * Runs on Bun or Node.js. Does the `Job` of perf/run/frames.ts that PLASMID_PERF_JOB holds, and responds with
 * its `Outcome`. The reader's process and the pool's worker run this file too.
 */
import { fork } from "node:child_process";
import { readdirSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { Channel } from "../../../src/channel/index.ts";
import { Store } from "../../../src/index.ts";
import { isWorker, Pool, task } from "../../../src/tasks/index.ts";
import { respond } from "../../run/child.ts";
import type { Collections, Job, Outcome, Way } from "../../run/frames.ts";
import { countCollections } from "../../run/gc-counts.ts";

/** Passes frame number `i`, and resolves with the sum that its reader found. */
type Pass = (frame: Uint8Array, i: number) => number | Promise<number>;

interface Sender {
  pass: Pass;
  readerCollections?(): Promise<Collections>;
  end?(): unknown;
}

const NAME = "frames";
const RING_BYTES = 2 ** 25;

const { way, frameBytes, warmUps, frames, records, directory, logs } = JSON.parse(process.env.PLASMID_PERF_JOB!) as Job;
const isReader = isWorker || process.argv[2] === "reader";
const engineCounts = countCollections(join(logs, isReader ? "reader" : "sender"));
const ringFile = join(directory, "ring");
const openStore = () => Store.open(NAME, { directory });

export const heap = Array.from({ length: records }, (_, id) => ({ id, name: `user ${id}`, tags: [id] }));
export const read = task(import.meta, "read", scan);
export const count = task(import.meta, "count", collections);

/** Reads every cache line. */
function scan(frame: Uint8Array): number {
  const words = new Int32Array(frame.buffer, frame.byteOffset, frame.length >> 2);
  let sum = 0;
  for (let i = 0; i < words.length; i += 16) sum = (sum + words[i]!) | 0;
  return sum;
}

async function collections(): Promise<Collections> {
  // Node.js reports a collection up to two turns of the event loop later.
  await setImmediate();
  await setImmediate();
  if (way === "ring") return { all: engineCounts(), forced: { young: 0, full: 0 } };
  using store = openStore();
  const { forcedYoungCollections: young, forcedCollections: full } = store.stats();
  return { all: engineCounts(), forced: { young, full } };
}

async function receive(): Promise<void> {
  const answer = (message: unknown) => process.send!(message);
  const ring = way === "ring" ? Bun.mmap(ringFile) : undefined;
  const store = ring ? undefined : openStore();
  process.on("disconnect", () => process.exit());
  process.on("message", (at: number | "count") => {
    if (at === "count") void collections().then(answer);
    else answer(scan(ring!.subarray(at, at + frameBytes)));
  });
  answer("ready");
  if (store === undefined) return;
  if (way === "channel") for await (const frame of Channel.open<Uint8Array>(store, NAME)) answer(scan(frame));
  for (let i = 0; ; i++) {
    if (way === "get") answer(scan(await store.get<Uint8Array>(`f${i}`)));
    else {
      await store.wait([`f${i}`]);
      answer(store.lease<Uint8Array>(`f${i}`).use(scan));
    }
  }
}

/** Starts the reader's process. `create` gets the functions that wait for its answer and send it a message. */
async function withReader(
  create: (answer: () => Promise<number>, notify: (at: number) => void) => Pass,
): Promise<Sender> {
  const child = fork(import.meta.filename, ["reader"]);
  const answer = <T>() => new Promise<T>(resolve => child.once("message", message => resolve(message as T)));
  child.on("exit", code => process.exit(code ?? 1));
  await answer();
  return {
    pass: create(answer, at => child.send(at)),
    readerCollections() {
      child.send("count");
      return answer();
    },
    end: () => child.disconnect(),
  };
}

function byName(): Promise<Sender> {
  const store = openStore();
  return withReader(answer => async (frame, i) => {
    store.put(frame, { name: `f${i}` });
    const sum = await answer();
    store.free(`f${i}`);
    return sum;
  });
}

async function inPool(create: (pool: Pool) => Pass): Promise<Sender> {
  const pool = await Pool.open(NAME, { directory, workers: 1 });
  return { pass: create(pool), readerCollections: () => pool.run(count), end: () => pool.close() };
}

/** A sender without a reader. */
function alone(put: (store: Store, frame: Uint8Array) => void): Sender {
  const store = openStore();
  return {
    pass(frame) {
      put(store, frame);
      return Number.NaN;
    },
  };
}

const SENDERS: Record<Way, () => Sender | Promise<Sender>> = {
  ring() {
    const slots = Math.floor(RING_BYTES / frameBytes);
    // Like a new store, the ring has no pages until frames are written to it.
    writeFileSync(ringFile, "");
    truncateSync(ringFile, RING_BYTES);
    const ring = Bun.mmap(ringFile);
    return withReader((answer, notify) => (frame, i) => {
      const at = (i % slots) * frameBytes;
      ring.set(frame, at);
      notify(at);
      return answer();
    });
  },
  get: byName,
  "lease.use": byName,
  channel() {
    const channel = Channel.open<Uint8Array>(openStore(), NAME);
    return withReader(answer => async frame => {
      const answered = answer();
      await channel.send(frame);
      return await answered;
    });
  },
  "pool.run": () => inPool(pool => frame => pool.run(read, frame)),
  "ref to a task": () => inPool(pool => frame => pool.run(read, pool.store.put(frame))),
  "get of a ref"() {
    const store = openStore();
    return { pass: frame => store.get(store.put(frame)).then(scan) };
  },
  dropped: () => alone((store, frame) => store.put(frame)),
  using: () =>
    alone((store, frame) => {
      using _ref = store.put(frame);
    }),
  free: () => alone((store, frame) => store.free(store.put(frame))),
};

function touchedBytes(): number {
  const blocksOf = (name: string) => statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0;
  return 512 * readdirSync(directory).reduce((sum, name) => sum + blocksOf(name), 0);
}

async function send(): Promise<void> {
  const { pass, readerCollections, end } = await SENDERS[way]();
  const frame = new Uint8Array(frameBytes);
  const snapshot = async () => ({ sender: await collections(), reader: await readerCollections?.() });
  let peakBytes = 0;
  const passAll = async (from: number, to: number) => {
    const ms: number[] = [];
    for (let i = from; i < to; i++) {
      const expected = scan(frame.fill(i & 127));
      const start = performance.now();
      // A loop without a reader never yields.
      const passed = pass(frame, i);
      const sum = passed instanceof Promise ? await passed : passed;
      ms.push(performance.now() - start);
      if (readerCollections && sum !== expected) throw new Error(`${way} delivered the wrong bytes`);
      if (i % 32 === 0 || i === to - 1) peakBytes = Math.max(peakBytes, touchedBytes());
    }
    return ms;
  };
  const warmUpMs = await passAll(0, warmUps);
  const before = await snapshot();
  const ms = await passAll(warmUps, warmUps + frames);
  respond({ warmUpMs, ms, peakBytes, before, after: await snapshot() } satisfies Outcome);
  await end?.();
}

// Not awaited, because a worker must finish loading this module.
if (!isWorker) void (isReader ? receive() : send());
