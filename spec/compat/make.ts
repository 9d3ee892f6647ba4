// Writes the fixtures of a release with that release's own code: `bun spec/compat/make.ts COMMIT CHECKOUT`, where CHECKOUT is a built
// checkout of COMMIT. The fixtures are promises: they are written once for each release, and never change afterwards.
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, relative, resolve } from "node:path";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { lineageFileOf } from "../../src/cluster/lineage/file.ts";
import { startDirectory } from "../support/directory.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { clusterFlags, serve, untilJoined } from "./live.ts";
import { FIRST_RELEASE, fixtureOf, RELEASES, releaseOf } from "./releases.ts";

const [commit, given] = process.argv.slice(2);
if (given === undefined) throw new Error("usage: bun spec/compat/make.ts COMMIT CHECKOUT");
const release = releaseOf(commit);
const checkout = resolve(given);
const isFirst = release === FIRST_RELEASE;
using temporary = temporaryFolder("make");
using stores = new SharedDirectory(`plasmid-compat-${process.pid}`);

mkdirSync(release.fixtures, { recursive: true });
if (isFirst) await writeBundle();
else writeSources();
writeLibrary();
await writeMessages();
writeSpillingStore();
writeStore("killed");
if (!isFirst) {
  writeStore("cache/pages");
  writeStore("structures");
  writeSaveFile("structures");
}
if (release.isAtLeast("0.3")) {
  writeSaveFile("cache/pages");
  writeStore("collections");
  writeSaveFile("collections");
  writeStore("deliveries");
  await writeNode();
}
if (release.isAtLeast("0.4")) {
  writeNodeCode();
  writeStore("layers");
  writeSaveFile("layers");
  writeStore("queues");
  write("queues.save", readFileSync(join(stores.path, "queues.save")));
  writeStore("limits");
}
if (release.isAtLeast("0.5")) {
  writeStore("tail");
  write("tail.save", readFileSync(join(stores.path, "tail.save")));
}
if (release.isAtLeast("0.6")) {
  writeStore("values");
  write("values.save", readFileSync(join(stores.path, "values.save")));
}
if (release.isAtLeast("0.7")) {
  writeStore("classes");
  for (const name of ["classes.save", "overflow.save"]) write(name, readFileSync(join(stores.path, name)));
}

async function writeBundle(): Promise<void> {
  const built = await Bun.build({
    entrypoints: [join(checkout, "src", "index.ts")],
    target: "bun",
    minify: { whitespace: true, syntax: true, identifiers: false },
  });
  write("plasmid.js", Buffer.from(await built.outputs[0]!.arrayBuffer()));
}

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

/** What the package loads on Node.js, as the release's own bundler builds it. */
function writeNodeCode(): void {
  // The bundle's comments name its sources relative to the working directory.
  run(process.execPath, `--cwd=${checkout}`, "scripts/node/bundle.ts");
  const paths = [...new Bun.Glob("{types,prebuilds}/node/*").scanSync(checkout)].sort();
  const files = paths.map(path => [path, readFileSync(join(checkout, path), "utf8")]);
  write("node.json", JSON.stringify(Object.fromEntries(files)));
}

function writeLibrary(): void {
  const stripped = join(temporary.path, "stripped.so");
  run("strip", "-o", stripped, join(checkout, "build", "release", "libplasmid.so"));
  write(`libplasmid-${process.arch}.so`, readFileSync(stripped));
}

/** At least one message of each type, with its meaning. Messages that an earlier release has are left out. */
async function writeMessages(): Promise<void> {
  const { keptVectors } = (await import(
    join(checkout, "spec", "codec", "vectors.ts")
  )) as typeof import("../codec/vectors.ts");
  const earlier = RELEASES.slice(0, RELEASES.indexOf(release)).filter(each => each.has("messages.json"));
  const known = new Set(
    earlier.flatMap(each => each.readJson<{ bytes: string }[]>("messages")).map(({ bytes }) => bytes),
  );
  const vectors = keptVectors().filter(({ bytes }) => !known.has(bytes));
  if (vectors.length > 0) write("messages.json", JSON.stringify(vectors));
  if (!isFirst) return;
  const { encode } = (await import(
    join(checkout, "src", "codec", "index.ts")
  )) as typeof import("../../src/codec/index.ts");
  write("shared.bin", encode(new SharedArrayBuffer(8), { shared: [] }));
}

function writeSpillingStore(): void {
  rmSync(dirname(release.spill), { recursive: true, force: true });
  mkdirSync(release.spill, { recursive: true, mode: 0o700 });
  try {
    writeStore("closed");
    if (release.isAtLeast("0.7")) writeStore("overflow");
    const files = readdirSync(release.spill, { recursive: true, withFileTypes: true }).filter(entry => entry.isFile());
    const paths = files.map(entry => join(entry.parentPath, entry.name));
    const texts = paths.map(path => [relative(release.spill, path), readFileSync(path).toBase64()]);
    write("spill.json", JSON.stringify(Object.fromEntries(texts)));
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
  const facts = run(process.execPath, join(import.meta.dir, "fill.ts"), release.commit, checkout, stores.path, name);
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
