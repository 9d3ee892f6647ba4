import { expect, test } from "bun:test";
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { FileLog, TransformCache } from "../../src/capture/cache.ts";
import { Sources } from "../../src/capture/sources.ts";
import { logName, versionOf } from "../../src/capture/start.ts";
import { runProgram, temporaryFolder } from "../support/program.ts";
import { preloaded } from "./preloaded.ts";

const FILTER = /\.ts$/;
const RUNTIME = "/runtime.ts";

/** Returns the sources of a program that starts with this cache, and the files that it knows from earlier starts. */
function started(cache: TransformCache) {
  const files = new FileLog(cache, logName(versionOf(RUNTIME), FILTER)).files();
  const sources = new Sources(FILTER, RUNTIME, cache);
  sources.remember(files);
  return { sources, known: files.map(({ path }) => path) };
}

/** Makes a project whose main.ts sends a function that closes over `k`, and prints the result of the decoded function. */
function project(path: string): { write(k: number): void; run(): Promise<string> } {
  mkdirSync(join(path, "node_modules"));
  symlinkSync(root, join(path, "node_modules", "plasmid-store"));
  writeFileSync(join(path, "bunfig.toml"), 'preload = ["plasmid-store/capture"]');
  writeFileSync(
    join(path, "main.ts"),
    'import { f } from "./f.ts"; import { decode, encode } from "plasmid-store/codec"; console.log((decode(encode(f, { code: true }), { code: true }) as typeof f)());',
  );
  return {
    write: k => writeFileSync(join(path, "f.ts"), `const k = ${k}; export const f = () => k + ${k};`),
    async run() {
      const { stdout, stderr } = await runProgram(join(path, "main.ts"), path, preloaded(path));
      return stdout.trim() + stderr;
    },
  };
}

test("a changed file is rewritten again despite the cache, and damaged cache files do no harm", async () => {
  using folder = temporaryFolder("capture-cache");
  const { write, run } = project(folder.path);
  const cache = join(folder.path, "cache");
  write(1);
  expect([await run(), await run()]).toEqual(["2", "2"]);
  const names = readdirSync(cache);
  expect(names.length).toBeGreaterThan(1);
  for (const name of names) expect(statSync(join(cache, name)).mode & 0o077).toBe(0);
  write(3); // the file keeps its size
  expect([await run(), await run()]).toEqual(["6", "6"]);
  for (const name of readdirSync(cache)) {
    const bytes = readFileSync(join(cache, name));
    writeFileSync(join(cache, name), bytes.subarray(0, bytes.length - 3));
  }
  expect([await run(), await run()]).toEqual(["6", "6"]);
});

test("a cache directory that other users could change is not used", () => {
  using folder = temporaryFolder("capture-cache");
  const own = join(folder.path, "own");
  const cache = new TransformCache([own]);
  cache.write("a", Buffer.from("1"));
  expect(String(cache.read("a"))).toBe("1");
  chmodSync(own, 0o770);
  expect(new TransformCache([own]).read("a")).toBeUndefined();
  chmodSync(own, 0o700);
  chmodSync(folder.path, 0o777);
  expect(new TransformCache([own]).read("a")).toBeUndefined();
  chmodSync(folder.path, 0o700);
  expect(String(new TransformCache([own]).read("a"))).toBe("1");
  writeFileSync(join(folder.path, "file"), "");
  expect(String(new TransformCache([join(folder.path, "file", "below"), own]).read("a"))).toBe("1");
});

test("a later start reuses the rewritten source of unchanged files", () => {
  using folder = temporaryFolder("capture-cache");
  const [changed, same] = ["changed.ts", "same.ts"].map(name => join(folder.path, name));
  const load = () => started(new TransformCache([join(folder.path, "cache")]));
  for (const path of [changed!, same!]) {
    writeFileSync(path, "const k = 1; export const f = () => k;");
    const longAgo = Date.now() / 1000 - 60;
    utimesSync(path, longAgo, longAgo);
  }
  Bun.sleepSync(150); // the cache does not trust files that were written just now
  const { sources: first, known: atFirst } = load();
  expect(atFirst).toEqual([]);
  for (const path of [changed!, same!]) expect(first.find(path, "/importer.ts")).toEqual({ kind: "rewritten", path });
  writeFileSync(changed!, "const k = 2; export const f = () => k;");
  const { sources: second, known } = load();
  expect(known).toEqual([same!]);
  expect(String(second.text(same!))).toBe(String(first.text(same!)));
  expect(second.isNew("./same.ts", changed!)).toBe(false);
});

test("a later start does not check a file again that needs no rewriting", () => {
  using folder = temporaryFolder("capture-cache");
  const cache = join(folder.path, "cache");
  const path = join(folder.path, "plain.ts");
  writeFileSync(path, "export const k = 1;");
  const longAgo = Date.now() / 1000 - 60;
  utimesSync(path, longAgo, longAgo);
  Bun.sleepSync(150); // the cache does not trust files that were written just now
  const sizes = [1, 2, 3].map(() => {
    const { sources } = started(new TransformCache([cache]));
    expect(sources.find(path, "/importer.ts")).toBeUndefined();
    return readdirSync(cache).map(name => statSync(join(cache, name)).size);
  });
  expect(sizes[1]).toEqual(sizes[0]!);
  expect(sizes[2]).toEqual(sizes[0]!);
});

test("a program's log is compacted when it has many blocks, and is read up to the first damaged one", () => {
  using folder = temporaryFolder("capture-cache");
  const cache = new TransformCache([join(folder.path, "cache")]);
  const paths = Array.from({ length: 40 }, (_, i) => join(folder.path, `${i}.ts`));
  for (const path of paths) writeFileSync(path, "");
  Bun.sleepSync(150); // the cache does not trust files that were written just now
  const text = Buffer.from("a text\n");
  const files = paths.map((path, i) => ({ path, text: i % 2 === 0 ? text : null, attributed: ["./a.txt"] }));
  for (const file of files) new FileLog(cache, "log").add(file);
  const read = () =>
    new FileLog(cache, "log").files().map(({ path, text, attributed }) => ({ path, text, attributed }));
  const before = cache.read("log")!.length;
  expect(read()).toEqual(files);
  expect(cache.read("log")!.length).toBeLessThan(before);
  expect(read()).toEqual(files);
  const added = { path: join(folder.path, "0.ts"), text: null, attributed: [] };
  new FileLog(cache, "log").add(added);
  cache.append("log", Buffer.from("1 2\n[]"));
  for (const _ of ["damaged", "in order"]) expect(read()).toEqual([added, ...files.slice(1)]);
});

test("a cache without a directory accepts writes and returns nothing", () => {
  const cache = new TransformCache([]);
  cache.write("a", Buffer.from("1"));
  cache.append("a", Buffer.from("1"));
  expect(cache.read("a")).toBeUndefined();
});
