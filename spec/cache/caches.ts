import { afterAll, afterEach } from "bun:test";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { testRoot } from "../../scripts/support/leftovers.ts";
import { Cache, type CacheOptions } from "../../src/cache/index.ts";
import { Store } from "../../src/index.ts";
import { type Body, type Child, endProcesses, startProcess } from "../store/process.ts";
import { releaseDestroyedStores } from "../support/shared-memory.ts";

/** The folder of this test process's caches. */
export const directory = join(testRoot(), `plasmid-cache-${process.pid}`);

const MODULE = join(import.meta.dir, "../../src/cache/index.ts");

let made = 0;
const opened: Cache[] = [];

export function freshName(): string {
  return `spec-${made++}`;
}

/** A cache that is closed after the test. */
export function freshCache<T = unknown>(options: CacheOptions = {}, name = freshName()): Cache<T> {
  const cache = Cache.open<T>(name, { capacity: "16MiB", directory, ...options });
  opened.push(cache as Cache);
  return cache;
}

/** The same cache once more, as another thread would open it. */
export function sameCache<T>(cache: Cache<T>, options: CacheOptions = {}): Cache<T> {
  return freshCache<T>({ capacity: undefined, ...options }, cache.name);
}

type Arguments = [module: string, name: string, directory: string, ...rest: string[]];

/** Starts a process whose body imports the module with the first argument. */
export function startUser(body: Body<Arguments>, cache: Cache, ...rest: string[]): Child {
  return startProcess(body, MODULE, cache.name, directory, ...rest);
}

export function cleanUpAfterEach(): void {
  afterEach(async () => {
    await endProcesses();
    for (const cache of opened.splice(0)) cache.close();
    for (const name of Store.list({ directory })) Store.destroy(name, { directory });
    releaseDestroyedStores();
  });
  afterAll(() => rmSync(directory, { recursive: true, force: true }));
}
