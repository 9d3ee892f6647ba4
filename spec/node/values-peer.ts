// `values-peer.ts write|read FILE`, on either runtime: encodes a wide set of values, or checks the other runtime's bytes.
import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { Readable } from "node:stream";
import { types } from "node:util";
import { capture, decode, encodeAsync, register, registerModule, registerSerializer } from "plasmid-store/codec";
import { SharedList, SharedMap } from "plasmid-store/collections";
import { Tensor } from "plasmid-store/tensor";

class Point {
  x = 1;
}
class Tags extends Set<string> {}
class Named extends Headers {}
class Failure extends RangeError {
  status = 400;
}
class Secret {
  readonly #n: number;
  constructor(n: number) {
    this.#n = n;
  }
  [Symbol.for("plasmid.reduce")]() {
    return [Secret, [this.#n]];
  }
}
class Job extends EventEmitter {
  log: string[] = [];
}
function leave(this: Job) {
  this.log.push("leave");
  this.off("step", leave);
}
function stay(this: Job) {
  this.log.push("stay");
}
register("Point", Point);
registerModule("app", { Tags, Named, Failure, Secret, Job, leave, stay });
registerSerializer(Intl.Locale, { serialize: String, deserialize: tag => new Intl.Locale(tag) });

function thrown(work: () => unknown): unknown {
  try {
    return work();
  } catch (error) {
    return error;
  }
}

const list = <T>(length: number, make: (i: number) => T): T[] => Array.from({ length }, (_, i) => make(i));
const cycle: Record<string, unknown> = {};
cycle.self = [cycle];
const { buffer } = new Uint8Array(list(32, i => i));
const vat = 0.25;

/** Each has a value, and optionally what to compare instead of the value itself. */
// biome-ignore lint/suspicious/noExplicitAny: each function knows the type of its value.
const VALUES: Record<string, [value: unknown, facts?: (value: any) => unknown]> = {
  scalars: [[null, undefined, -0, Number.NaN, 2 ** 53, -(2n ** 80n), "é𝒳", "\ud800", Symbol.for("a"), Symbol.dispose]],
  containers: [[new Map([[{ a: 1 }, new Set([1])]]), Object.create(null), Object.assign([1], { 3: 2, name: "n" })]],
  packed: [[list(300, i => ({ id: i, at: new Date(i), text: `é${i % 7}`, xy: [i, i / 3] })), list(99, String)]],
  sparse: [Object.assign([], { 7: 1, 200000: 2 }), array => [array.length, Object.entries(array)]],
  cycle: [cycle, object => object.self[0] === object],
  frozen: [[Object.freeze({ a: 1 }), Object.preventExtensions([])]],
  bytes: [[Buffer.from("abc"), Buffer.from("def"), Float16Array.of(1.5), BigInt64Array.of(-1n), new ArrayBuffer(3)]],
  views: [[new Uint16Array(buffer, 8, 2), new DataView(buffer, 9, 4)], ([a, b]) => [[...a], a.buffer === b.buffer]],
  others: [[new Date(-1), /(?<a>b)/dv, Object(1n), Object("ab")]],
  web: [
    [new URL("https://a.b/c?d=1"), new URLSearchParams("a=1&a=2"), new Named({ a: "b" })],
    ([url, params, headers]) => [url.href, [...params], [...headers], headers instanceof Named],
  ],
  blobs: [
    [new Blob(["abc"]).slice(1), new File(["d"], "name", { type: "a/b", lastModified: 5 })],
    async ([blob, file]) => [await blob.text(), await file.text(), file.name, file.type, file.lastModified],
  ],
  errors: [
    [
      new AggregateError([1], "all", { cause: 2 }),
      new Failure("no"),
      new DOMException("no", "AbortError"),
      thrown(() => Buffer.alloc(-1)),
      thrown(() => readFileSync("/no/such/file")),
      thrown(() => assert.equal(1, 2)),
    ],
    errors =>
      errors.map((error: Record<string, unknown>) => [
        [error instanceof Error, error instanceof RangeError, error instanceof Failure],
        ["name", "code", "errors", "cause", "status", "path", "actual"].map(key => error[key]),
      ]),
  ],
  stats: [
    [statSync(import.meta.filename), statSync(import.meta.filename, { bigint: true })],
    ([stats, exact]) => [stats.isFile(), stats.size, Math.abs(stats.mtime - stats.mtimeMs) <= 1, exact.mtimeNs],
  ],
  entry: [
    readdirSync(import.meta.dirname, { withFileTypes: true }).find(({ name }) => name === "node_modules"),
    entry => [entry.name, entry.isDirectory(), entry.parentPath],
  ],
  classes: [[new Point(), new Tags(["a"]), Point]],
  emitter: [
    new Job({ captureRejections: true }).on("step", leave).on("step", stay),
    async (job: Job) => {
      job.once("step", () => Promise.reject(new Error("late"))).emit("step");
      const [error] = await EventEmitter.once(job, "error");
      return [job, error.message, job.listenerCount("step"), job.removeAllListeners().eventNames()];
    },
  ],
  custom: [
    [new Secret(7), new Intl.Locale("de")],
    ([secret, locale]) => [secret[Symbol.for("plasmid.reduce")](), locale.language],
  ],
  code: [
    capture(
      (net: number) => Math.max(net, 1) * (1 + vat),
      () => ({ vat }),
    ),
    gross => gross(100),
  ],
  builtins: [
    [
      ...[Array.isArray, Object.keys, Object.prototype.hasOwnProperty, Uint8Array.from, Promise.all, Date.now],
      ...[
        Buffer.from,
        Buffer.isBuffer,
        URL.canParse,
        AbortSignal.timeout,
        TextEncoder,
        CustomEvent,
        structuredClone,
        fetch,
      ],
      ...[
        process.nextTick,
        process.hrtime.bigint,
        performance.now,
        crypto.randomUUID,
        EventEmitter,
        Readable.from,
        types.isDate,
      ],
    ],
  ],
  collections: [
    [SharedMap.from({ a: { b: [1] }, é: new Date(1) }), SharedList.from([1n, "\ud800"])],
    ([map, items]) => [map.get("é"), map.getIn("a", "b"), [...items]],
  ],
  tensor: [new Tensor(Float32Array.of(1, 2, 3, 4), [2, 2]).transpose(), tensor => tensor.toArray()],
};

const [command, path] = process.argv.slice(2) as [string, string];
if (command === "write") {
  const values = Object.values(VALUES).map(([value]) => value);
  writeFileSync(path, await encodeAsync(values, { code: true }));
} else {
  const values = decode(readFileSync(path), { code: true }) as unknown[];
  for (const [i, [name, [own, facts = (value: unknown) => value]]] of Object.entries(VALUES).entries())
    assert.deepEqual([name, await facts(values[i])], [name, await facts(own)]);
}
