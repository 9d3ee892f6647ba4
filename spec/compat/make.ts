// Records the data of the newest release with that release's own code: `bun spec/compat/make.ts CHECKOUT`, where CHECKOUT is a built
// checkout of it. The fixtures are promises: they are written once for each release, and never change afterwards.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { lineageFileOf } from "../../src/cluster/lineage/file.ts";
import { startDirectory } from "../support/directory.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { clusterFlags, serve, untilJoined } from "./live.ts";
import { fixtureOf, LAST_RELEASE as release } from "./releases.ts";
import { recordSurface } from "./surface/index.ts";

const [given] = process.argv.slice(2);
if (given === undefined) throw new Error("usage: bun spec/compat/make.ts CHECKOUT");
const checkout = resolve(given);
using temporary = temporaryFolder("make");
using stores = new SharedDirectory(`plasmid-compat-${process.pid}`);

mkdirSync(release.fixtures, { recursive: true });
await recordSurface(checkout);
writeSources();
writeLibrary();
await writeMessages();
writeStoresWithFiles();
for (const name of ["killed", "deliveries", "limits", "app"]) writeStore(name);
writeSegment("cache/app");
for (const name of ["cache/pages", "structures", "collections", "layers"]) {
  writeStore(name);
  writeSaveFile(name);
}
for (const name of ["queues", "tail", "values", "classes"]) writeStore(name);
// Their fillers have saved these with the library.
for (const name of ["queues", "tail", "values", "classes", "overflow", "overflowing"]) {
  write(`${name}.save`, readFileSync(join(stores.path, `${name}.save`)));
}
await writeNode();

/** Not a bundle, because servers and pools start other files of the package. Comments and types are removed to save space. */
function writeSources(): void {
  const transpiler = new Bun.Transpiler({ loader: "ts", target: "bun", minifyWhitespace: true });
  const paths = ["package.json", ...new Bun.Glob("src/**/*.{ts,js,json,html,css,lua}").scanSync(checkout)].sort();
  const sources = paths.map(path => {
    const text = readFileSync(join(checkout, path), "utf8");
    return [path, path.endsWith(".ts") ? transpiler.transformSync(text) : text];
  });
  write("sources.json", JSON.stringify(Object.fromEntries(sources)));
}

function writeLibrary(): void {
  const stripped = join(temporary.path, "stripped.so");
  run("strip", "-o", stripped, join(checkout, "build", "release", "libplasmid.so"));
  write(`libplasmid-${process.arch}.so`, readFileSync(stripped));
}

/** At least one message of each type, with its meaning. */
async function writeMessages(): Promise<void> {
  const { keptVectors } = (await import(
    join(checkout, "spec", "codec", "vectors.ts")
  )) as typeof import("../codec/vectors.ts");
  write("messages.json", JSON.stringify(keptVectors()));
}

/** The stores that know files by their absolute paths. */
function writeStoresWithFiles(): void {
  rmSync(dirname(release.spill), { recursive: true, force: true });
  mkdirSync(release.spill, { recursive: true, mode: 0o700 });
  try {
    for (const name of ["closed", "overflow", "loaded"]) writeStore(name);
    write("loaded.save", readFileSync(release.loadedFile));
    const files = readdirSync(release.spill, { recursive: true, withFileTypes: true }).filter(entry => entry.isFile());
    const paths = files.map(entry => join(entry.parentPath, entry.name));
    const texts = paths.map(path => [relative(release.spill, path), readFileSync(path).toBase64()]);
    write("spill.json", JSON.stringify(Object.fromEntries(texts)));
    fill("overflowing");
  } finally {
    rmSync(dirname(release.spill), { recursive: true, force: true });
  }
}

/** The store and the lineage file of a killed node. The results of its tasks were only on a second node. */
async function writeNode(): Promise<void> {
  await using redis = await startDirectory();
  const flags = [...clusterFlags(redis, temporary.path), "--capacity", "2MiB", "--workers", "1", "--allow-code"];
  await using owner = await serve(checkout, stores.path, [...flags, "--node-name", "owner"]);
  await using runner = await serve(checkout, join(stores.path, "runner"), [
    ...flags,
    "--node-name",
    "runner",
    "--resources",
    "far=1",
  ]);
  await untilJoined(owner, runner);
  fill("main");
  // The third task's result is unreferenced, so the file ends with a frame that drops it.
  await until(async () => /^plasmid_cluster_lineage_tasks 2$/m.test(await (await owner.fetch("/metrics")).text()));
  await owner[Symbol.asyncDispose]();
  writeSegment("main");
  write("main.lineage", readFileSync(lineageFileOf("main", stores.path)));
}

function writeStore(name: string): void {
  fill(name);
  writeSegment(name);
}

function fill(name: string): void {
  const facts = run(process.execPath, join(import.meta.dir, "fill.ts"), checkout, stores.path, name);
  if (facts.length > 0) write(`${fixtureOf(name)}.json`, facts);
}

function writeSegment(name: string): void {
  write(`${fixtureOf(name)}.plasmid`, readFileSync(join(stores.path, `${encodeURIComponent(name)}.plasmid`)));
}

function writeSaveFile(name: string): void {
  const cli = join(checkout, "src", "cli", "main.ts");
  write(`${fixtureOf(name)}.save`, run(process.execPath, cli, "save", name, "-", "--directory", stores.path));
}

/** Returns the output of a command. Some fillers kill themselves on purpose. */
function run(...command: string[]): Uint8Array {
  const { success, signalCode, stdout } = Bun.spawnSync(command, { stdout: "pipe", stderr: "inherit" });
  if (!success && signalCode !== "SIGKILL") throw new Error(`${command.join(" ")} failed`);
  return stdout;
}

function write(name: string, data: Uint8Array | string): void {
  writeFileSync(join(release.fixtures, `${name}.gz`), Bun.gzipSync(data as Uint8Array<ArrayBuffer>, { level: 9 }));
}
