/** The globals of Bun that specs use, for Node.js. The package itself must not see them, so `Bun` is named `$Bun`. */
import { closeSync, existsSync, mkdirSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { inspect, isDeepStrictEqual } from "node:util";
import { installFetch } from "./bun-fetch.ts";
import { spawn, spawnSync } from "./bun-spawn.ts";
import { installWorker } from "./bun-worker.ts";

const { setTimeout } = globalThis;

/** Loads a module of the package. */
const load = <T>(source: string): T => Reflect.get(globalThis, Symbol.for("plasmid.spec.load"))(source);

function file(path: string) {
  const bytes = async () => new Uint8Array(readFileSync(path));
  const text = async () => readFileSync(path, "utf8");
  return {
    bytes,
    text,
    json: async (): Promise<unknown> => JSON.parse(await text()),
    arrayBuffer: async () => (await bytes()).buffer,
    exists: async () => existsSync(path),
    delete: async () => rmSync(path),
    get size() {
      return statSync(path).size;
    },
  };
}

const bun = {
  spawn,
  spawnSync,
  file,
  inspect(value: unknown): string {
    // Bun quotes strings its own way, except in the text that a custom inspector returns.
    const custom: unknown = Object(value)[inspect.custom]?.call(value, 2, {}, inspect);
    if (typeof custom === "string") return custom;
    return load<typeof import("../../../src/runtime/values/values.ts")>("src/runtime/values/values.ts").inspect(value);
  },
  argv: process.argv,
  env: process.env,
  stdin: { text: async () => Buffer.concat(await process.stdin.toArray()).toString() },
  deepEquals: (a: unknown, b: unknown) => isDeepStrictEqual(a, b),
  zstdCompressSync: (bytes: Uint8Array) => process.getBuiltinModule("zlib").zstdCompressSync(bytes),
  zstdDecompressSync: (bytes: Uint8Array) => process.getBuiltinModule("zlib").zstdDecompressSync(bytes),
  sleep: (ms: number) => new Promise(resolve => setTimeout(resolve, ms)),
  sleepSync: (ms: number) => void Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms),
  gc: () => load<{ collectAll(isFromHook: true): void }>("src/runtime/collector/collector.ts").collectAll(true),
  peek: { status: (promise: Promise<unknown>) => /<(pending|rejected)>/.exec(inspect(promise))?.[1] ?? "fulfilled" },
  gunzipSync: (bytes: Uint8Array) => process.getBuiltinModule("zlib").gunzipSync(bytes),
  inflateSync: (bytes: Uint8Array) => process.getBuiltinModule("zlib").inflateRawSync(bytes),
  mmap(path: string) {
    const descriptor = openSync(path, "r+");
    using _open = { [Symbol.dispose]: () => closeSync(descriptor) };
    load<typeof import("../../../src/native/symbols.ts")>("src/native/symbols.ts").symbols();
    return new Uint8Array(
      load<typeof import("../../../src/runtime/core/ffi.ts")>("src/runtime/core/ffi.ts").mapFile(descriptor),
    );
  },
  get hash() {
    const hashes = load<typeof import("../../../src/runtime/values/hash.ts")>("src/runtime/values/hash.ts");
    return Object.assign((data: Uint8Array) => BigInt(hashes.crc32(data)), hashes);
  },
  which: (name: string) =>
    process.env
      .PATH!.split(":")
      .map(directory => join(directory, name))
      .find(existsSync) ?? null,
  async write(path: string, data: string | Uint8Array) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, data);
  },
};

export function installBunGlobals(): void {
  Object.defineProperty(globalThis, "$Bun", { value: bun });
  Object.defineProperty(console, Symbol.asyncIterator, {
    value: () => process.getBuiltinModule("readline").createInterface(process.stdin)[Symbol.asyncIterator](),
  });
  Object.assign(console, { write: (...parts: string[]) => void process.stdout.write(parts.join("")) });
  installFetch();
  installWorker();
}
