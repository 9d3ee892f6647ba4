/**
 * Runs on Bun or Node.js. Does one job of mapped-file.ts without a warm-up, and responds with its `Outcome`. Arguments:
 * the job, `store` or `file`, the directory that holds the store or the files, and the size of a frame.
 */
import { readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Channel } from "../../../src/channel/index.ts";
import { Store } from "../../../src/index.ts";
import { respond } from "../../run/child.ts";

export type Job = keyof typeof JOBS;
export type Outcome<Name extends Job> = Awaited<ReturnType<(typeof JOBS)[Name]>>;

const MIB = 2 ** 20;
const BYTES = 256 * MIB;
const LENGTH = BYTES / 8;
const STREAM_BYTES = 2048 * MIB;
const RING_BYTES = 64 * MIB;

const [job, medium, directory, frameText] = process.argv.slice(2) as [Job, "store" | "file", string, string];
const frameBytes = Number(frameText);
const file = join(directory, "values");
const store = medium === "store" ? Store.open("first-use", { directory }) : undefined;

/** Milliseconds on a clock that processes share. */
const now = (): number => performance.timeOrigin + performance.now();
const pageTablesKiB = (): number => Number(/VmPTE:\s*(\d+)/.exec(readFileSync("/proc/self/status", "utf8"))![1]);
const mapFile = (): Float64Array => new Float64Array(Bun.mmap(file).buffer);
const getValues = (): Float64Array => (store ? store.getSync<Float64Array<ArrayBuffer>>("values") : mapFile());

function timed(work: () => void): number {
  const start = now();
  work();
  return now() - start;
}

function write(name: string, values: Float64Array): void {
  if (store) store.put(values, { name, pin: "name" });
  else writeFileSync(join(directory, name), values);
}

function sumAtRandom(values: Float64Array, count: number): number {
  let total = 0;
  for (let i = 0, state = count; i < count; i++) {
    state = (Math.imul(state, 1664525) + 1013904223) | 0;
    // The 25 high bits span the array.
    total += values[state >>> 7]!;
  }
  return total;
}

function sum(values: Float64Array): number {
  let total = 0;
  for (let i = 0; i < values.length; i++) total += values[i]!;
  return total;
}

const JOBS = {
  put(): number {
    const values = new Float64Array(LENGTH);
    for (let i = 0; i < LENGTH; i++) values[i] = (i & 1023) + 0.5;
    return timed(() => write("values", values));
  },
  puts(): number {
    const values = new Float64Array(MIB / 8).fill(1.5);
    return timed(() => {
      for (let i = 0; i < BYTES / MIB; i++) write(`part-${i}`, values);
    });
  },
  fill: (): number =>
    timed(() => {
      if (store) {
        const draft = store.allocate(Float64Array, LENGTH);
        draft.view.fill(1.5);
        draft.seal();
      } else {
        writeFileSync(file, "");
        truncateSync(file, BYTES);
        mapFile().fill(1.5);
      }
    }),
  sample(): { firstMs: number; moreMs: number; tablesKiB: number; total: number } {
    const tablesBefore = pageTablesKiB();
    const start = now();
    const values = getValues();
    const first = sumAtRandom(values, 100_000);
    const middle = now();
    const total = first + sumAtRandom(values, 5_000_000);
    const moreMs = now() - middle;
    // At least one table, so that the ratio is finite.
    return { firstMs: middle - start, moreMs, tablesKiB: Math.max(4, pageTablesKiB() - tablesBefore), total };
  },
  sum(): { ms: number; total: number } {
    const start = now();
    const total = sum(getValues());
    return { ms: now() - start, total };
  },
  /** Returns when the first frame was sent. */
  async send(): Promise<number> {
    using channel = Channel.open<Uint8Array>(store!, "frames");
    const frame = new Uint8Array(frameBytes).fill(1);
    const start = now();
    for (let sent = 0; sent < STREAM_BYTES; sent += frameBytes) await channel.send(frame);
    await channel.end();
    return start;
  },
  /** Returns when the last frame had arrived. */
  async receive(): Promise<number> {
    using channel = Channel.open<Uint8Array>(store!, "frames");
    respond("ready");
    let received = 0;
    for await (const frame of channel) received += frame.length * frame[frame.length - 1]!;
    if (received !== STREAM_BYTES) throw new Error(`the channel delivered ${received} of ${STREAM_BYTES} bytes`);
    return now();
  },
  copy(): number {
    const frame = new Uint8Array(frameBytes).fill(1);
    const ring = new Uint8Array(RING_BYTES);
    return timed(() => {
      for (let sent = 0; sent < STREAM_BYTES; sent += frameBytes) ring.set(frame, sent % RING_BYTES);
    });
  },
};

respond(await JOBS[job]());
store?.close();
