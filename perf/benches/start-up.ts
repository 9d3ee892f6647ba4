/** How long a new process needs for its first result, with the package pre-bundled as in the tarball. */
import { cpSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { builtLibrary, root } from "../../scripts/paths.ts";
import { prebundle } from "../../scripts/release/prebundle.ts";
import { directory, diskDirectory, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const VALUE = '{ id: 1, name: "a" }';

const PROGRAMS = {
  store: `import { Store } from "plasmid-store";
    using store = Store.open("start-up", { lifetime: "last-close" });
    store.peek(store.put(${VALUE}));`,
  lmdb: `import { open } from "lmdb";
    const db = open({ path: process.env.PLASMID_DIRECTORY + "/start-up.mdb", noSync: true });
    db.putSync("key", ${VALUE});
    db.get("key");`,
  codec: `import { decode, encode } from "plasmid-store/codec";
    decode(encode(${VALUE}));`,
  msgpackr: `import { pack, unpack } from "msgpackr";
    unpack(pack(${VALUE}));`,
  pool: `import { Pool } from "plasmid-store/tasks";
    import { echo } from "./echo-task.ts";
    await using pool = await Pool.open("start-up-pool", { workers: 1, lifetime: "last-close" });
    await pool.run(echo, 1);
    console.log(performance.now());`,
  piscina: `import Piscina from "piscina";
    const pool = new Piscina({ filename: import.meta.dir + "/echo-function.ts", minThreads: 1, maxThreads: 1 });
    await pool.run(1);
    console.log(performance.now());
    await pool.destroy();`,
};
type Program = keyof typeof PROGRAMS;

const MODULES = {
  "echo-task": `import { task } from "plasmid-store/tasks";
    export const echo = task(import.meta, "echo", value => value);`,
  "echo-function": "export default value => value;",
};

const application = join(diskDirectory, "application");
const installed = join(application, "node_modules", "plasmid-store");
mkdirSync(installed, { recursive: true });
for (const part of ["package.json", "src"]) cpSync(join(root, part), join(installed, part), { recursive: true });
await prebundle(installed);
symlinkSync(join(root, "node_modules"), join(diskDirectory, "node_modules"));
for (const [name, text] of Object.entries({ ...PROGRAMS, ...MODULES }))
  await Bun.write(join(application, `${name}.ts`), text);

const codeCache = join(diskDirectory, "code-cache");

/** Returns the milliseconds that the program prints, or else those until it has exited. */
function run(program: Program, cache = codeCache): number {
  const env = {
    ...process.env,
    PLASMID_DIRECTORY: directory,
    PLASMID_LIBRARY: builtLibrary("release"),
    PLASMID_CODE_CACHE: cache,
  };
  const start = performance.now();
  const { success, stdout, stderr } = Bun.spawnSync([process.execPath, `${program}.ts`], { cwd: application, env });
  if (!success) throw new Error(String(stderr));
  return Number(stdout) || performance.now() - start;
}

function compare(what: string, program: Program, peer: Program, cache?: string): void {
  // The first round fills the system's caches.
  const [, ...rounds] = Array.from({ length: 1 + times(21) }, () => ({ own: run(program, cache), peer: run(peer) }));
  const own = rounds.map(round => round.own);
  const peers = rounds.map(round => round.peer);
  const ratio = sampleOf(quotients(peers, own));
  report({
    what,
    unit: "ms",
    measured: sampleOf(own),
    limit: { what: peer, measured: sampleOf(peers) },
    ratio,
  });
}

// A worker fills the code cache in the background.
run("pool");
const markers = new Bun.Glob("**/compiling");
for (const end = Date.now() + 60_000; [...markers.scanSync(codeCache)].length > 0; await Bun.sleep(50))
  if (Date.now() > end) throw new Error("the code cache is not filled after a minute");

compare("a process that opens a store, puts and peeks", "store", "lmdb");
compare("the same without the code cache", "store", "lmdb", "");
compare("a process that encodes and decodes", "codec", "msgpackr");
compare("encoding and decoding without the code cache", "codec", "msgpackr", "");
compare("from a process's start to its pool's first result", "pool", "piscina");
compare("a pool's first result without the code cache", "pool", "piscina", "");
