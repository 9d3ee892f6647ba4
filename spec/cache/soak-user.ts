/**
 * A program of the soak test: `soak-user.ts CACHE DIRECTORY FILE SEED`. It uses a cache until it is killed, or until a line arrives at its standard
 * input. It prints faults, and in the end the number of its steps.
 *
 * The file serves as a database. For each key it has the newest version, the version whose deletion from the cache has ended, and the
 * process that computes the value.
 */
import { readFileSync } from "node:fs";
import { Cache } from "../../src/cache/index.ts";
import { randomFrom } from "../support/random.ts";

export const KEYS = 40;
const FIELDS = { version: 0, deleted: 1, computing: 2 } as const;
export const FILE_BYTES = KEYS * 3 * 4;

/** Callers at once. */
const LOOPS = 8;
const PATIENCE_MS = 10_000;

interface Page {
  key: number;
  version: number;
  rows: Uint8Array;
}

/** The state of a process, such as R. Undefined: it has ended. A killed process stays in the table until its parent has noticed. */
function stateOf(pid: number): string | undefined {
  try {
    const state = /.*\) (.)/.exec(readFileSync(`/proc/${pid}/stat`, "latin1"))?.[1];
    return state === "Z" ? undefined : state;
  } catch {
    return undefined;
  }
}

if (import.meta.main) {
  const [name, directory, file, seed] = process.argv.slice(2) as [string, string, string, string];
  const random = randomFrom(Number(seed));
  const decoded = Number(seed) % 2 === 0 ? "shared" : "fresh";
  const cache = Cache.open<Page>(name, { directory, decoded });
  const words = new Int32Array(Bun.mmap(file, { shared: true }).buffer);
  const at = (key: number, field: keyof typeof FIELDS) => key * 3 + FIELDS[field];
  let steps = 0;
  let isOver = false;

  const compute = async (key: number): Promise<Page> => {
    const version = Atomics.load(words, at(key, "version"));
    const other = Atomics.exchange(words, at(key, "computing"), process.pid);
    if (other !== 0 && stateOf(other) !== undefined) {
      // One that is about to end has lost its locks before it is gone.
      await Bun.sleep(200);
      const state = stateOf(other);
      if (state !== undefined)
        console.log(`two processes compute ${key}: ${other} in state ${state}, and ${process.pid}`);
    }
    if (random(3) === 0) await Bun.sleep(random(5));
    const page = { key, version, rows: new Uint8Array(random(4) === 0 ? 50_000 : 50).fill(version) };
    Atomics.compareExchange(words, at(key, "computing"), process.pid, 0);
    return page;
  };
  const read = async (key: number) => {
    const least = Atomics.load(words, at(key, "deleted"));
    const page = await cache.getOrSet(`page/${key}`, () => compute(key), { tags: [`tag/${key}`] });
    if (page.key !== key || page.version < least || !page.rows.every(byte => byte === (page.version & 255))) {
      console.log(`key ${key}: version ${page.version} of key ${page.key}, and ${least} was deleted before`);
    }
  };
  const change = (key: number) => {
    const version = Atomics.add(words, at(key, "version"), 1) + 1;
    if (random(2) === 0) cache.delete(`page/${key}`);
    else cache.deleteByTag(`tag/${key}`);
    for (let now = Atomics.load(words, at(key, "deleted")); now < version;) {
      now = Atomics.compareExchange(words, at(key, "deleted"), now, version);
    }
  };
  const loop = async () => {
    while (!isOver) {
      const key = random(KEYS);
      if (random(10) === 0) change(key);
      else {
        const late = setTimeout(() => console.log(`nobody computes key ${key}`), PATIENCE_MS);
        await read(key);
        clearTimeout(late);
      }
      if (++steps % 16 === 0) await new Promise(setImmediate);
    }
  };

  console.log("ready");
  const loops = Array.from({ length: LOOPS }, loop);
  for await (const _line of console) break;
  isOver = true;
  await Promise.all(loops);
  cache.close();
  console.log(`steps ${steps}`);
  process.exit();
}
