import { expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { decode } from "../../../src/codec/index.ts";
import { packedReaders } from "../../../src/codec/packed/containers.ts";
import { codeSupport, compositeByCode, readerByCode } from "../../../src/codec/registry/by-code.ts";
import { scaled } from "../../support/long.ts";
import { extensions, type Header, plain, repeated, tables, type Worst } from "../worst.ts";

/**
 * Built-in objects take more memory than their encoding. A DataView with its buffer takes 410 bytes and is encoded in 4, an array 74 in 1, a
 * Map with one entry 350 in 3. A record with an index for a name takes 310 bytes and is encoded in 2. A wrong count could request thousands
 * of times more.
 */
const MOST_BYTES = 256;
/** An empty Headers object takes 4 µs and is encoded in 4 bytes. On a busy machine, it takes twice as long. Quadratic time is far above. */
const MAX_US = 4;
const MESSAGE_BYTES = scaled(20_000, 150_000);
const ATTEMPTS = 10;

const shared = [new SharedArrayBuffer(8)];
const buffers = [new ArrayBuffer(8)];

/** Types that only code or names can build. Their memory and time depend on that code. */
const BUILT = [40, 41, 53, 54, 80, 81, 82, 83];

function statusOf(field: string): number {
  const line = new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync("/proc/self/status", "utf8"));
  return Number(line![1]) * 1024;
}

/** Returns how many bytes the resident memory of the process grows at most while a message is decoded. */
function memoryOf(message: Uint8Array): number {
  Bun.gc(true);
  writeFileSync("/proc/self/clear_refs", "5");
  const before = statusOf("VmRSS");
  decode(message, { shared, buffers });
  return statusOf("VmHWM") - before;
}

/** Returns the processor time of some work, in µs. */
function timeOf(work: () => unknown): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return user + system;
}

/** Checks the least of several measurements, because other programs can only increase them. */
function expectWithin(limit: number, measure: () => number): void {
  let least = Number.POSITIVE_INFINITY;
  for (let i = 0; i < ATTEMPTS && least > limit; i++) least = Math.min(least, measure());
  expect(least).toBeLessThanOrEqual(limit);
}

function check({ short, long = [], large = [], buildLong }: Worst, headers: Header[] = ["format 2", "graph"]): void {
  for (const [i, item] of [...short, ...large, ...long].entries()) {
    for (const header of headers) {
      const takesMemory = i < short.length + large.length;
      const message = repeated(item, i < short.length ? MESSAGE_BYTES : 1, header);
      // A small message warms up the decoder.
      decode(repeated(item, 1, header), { shared, buffers });
      if (takesMemory) expectWithin(MOST_BYTES, () => memoryOf(message) / message.length);
      const runtimeUs = () => (buildLong === undefined || takesMemory ? 0 : timeOf(buildLong));
      const codecUs = () => timeOf(() => decode(message, { shared, buffers })) - runtimeUs();
      expectWithin(MAX_US, () => codecUs() / Math.max(message.length, 20_000));
    }
  }
}

test("the table of worst cases has all extension types of the format", () => {
  codeSupport();
  const codes = new Set(packedReaders.keys());
  for (const table of [compositeByCode, readerByCode]) {
    for (const [code, type] of table.entries()) if (type !== undefined) codes.add(code);
  }
  const missing = [...codes].filter(code => !(code in extensions) && !BUILT.includes(code));
  expect(missing).toEqual([]);
});

// A foreign map cannot be in a graph or in format 2, where all keys of objects are strings.
for (const [name, worst] of Object.entries(plain))
  test(`${name}: decoding takes limited time and memory per byte`, () =>
    check(worst, name === "foreign map" ? ["none"] : ["none", "format 2", "graph"]));
for (const [name, worst] of Object.entries(tables))
  test(`${name}: decoding takes limited time and memory per byte`, () => check(worst));
for (const [code, worst] of Object.entries(extensions))
  test(`extension type ${code}: decoding takes limited time and memory per byte`, () => check(worst));
