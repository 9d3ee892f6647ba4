import { expect, test } from "bun:test";
import { chmodSync, closeSync, openSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Entries } from "../../src/cache/entries.ts";
import { Cache } from "../../src/cache/index.ts";
import { loadCacheState, obstacleTo, saveCacheState } from "../../src/snapshot/caches/saved-state.ts";
import { ByteWriter } from "../../src/snapshot/format/bytes.ts";
import { saveStore } from "../../src/snapshot/objects/save-store.ts";
import { openMessages } from "../../src/store/store.ts";
import { TestFolder } from "../server/serve.ts";
import { run } from "./plasmid.ts";

const HOUR = 3_600_000;
const LONG_KEY = "k".repeat(1000);

class Saves extends TestFolder {
  readonly options = { directory: this.path, capacity: "16MiB" };
  readonly file = join(this.path, "pages.save");

  open = (name = "pages") => Cache.open(name, { directory: this.path });
  messages = (name = "pages") => openMessages(`cache/${name}`, this.options);

  /** Runs a command that has to succeed, and returns its standard error. */
  async plasmid(...args: string[]) {
    const { code, err } = await run([...args, "--directory", this.path]);
    expect(code, err).toBe(0);
    return err;
  }
}

test.each(["16MiB", "4MiB"])("a cache keeps its deletions, tags and times when loaded into %s", async capacity => {
  using saves = new Saves();
  // The saved cache's clock is far from this machine's, as after a reboot.
  const entries = new Entries("pages", saves.options);
  entries.counters.clockLead[0] = 1000 * HOUR;
  entries[Symbol.dispose]();
  {
    using cache = saves.open();
    cache.set("deleted", 1, { tags: ["deleted"] });
    cache.namespace("a").set("deleted", 1, { tags: ["deleted"] });
    cache.deleteByTag("deleted");
    cache.namespace("b").set(LONG_KEY, 1);
    cache.namespace("b").clear();
    cache.set("stale", 2, { tags: ["stale"], grace: "1h" });
    cache.expireByTag("stale");
    cache.set("timed", 3, { ttl: "1h" });
    cache.set("tagged", 4, { tags: ["later"] });
    cache.namespace("a").set(LONG_KEY, 5);
  }
  await saves.plasmid("save", "cache/pages", saves.file);
  Cache.destroy("pages", { directory: saves.path });
  expect(await saves.plasmid("load", saves.file, "--capacity", capacity)).toBe("");

  using cache = saves.open();
  const [a, b] = [cache.namespace("a"), cache.namespace("b")];
  expect([cache.has("deleted"), a.has("deleted"), b.has(LONG_KEY)]).toEqual([false, false, false]);
  expect(cache.entry("stale")).toMatchObject({ value: 2, isStale: true });
  expect(cache.remainingTtl("timed")).toBeWithin(HOUR / 2, HOUR);
  expect([cache.get("tagged"), a.get(LONG_KEY)]).toEqual([4, 5]);
  cache.deleteByTag("later");
  a.clear();
  expect([cache.has("tagged"), a.has(LONG_KEY), cache.has("timed")]).toEqual([false, false, true]);
});

test("deleted values stay deleted in a cache that exists: a file is converted, and a pipe is refused", async () => {
  using saves = new Saves();
  using cache = Cache.open("pages", saves.options);
  using copy = Cache.open("copy", saves.options);
  cache.set("deleted", 1, { tags: ["old"] });
  cache.set("plain", 2);
  cache.deleteByTag("old");
  await saves.plasmid("save", "cache/pages", saves.file);
  const piped = await run(["load", "-", "cache/copy", "--directory", saves.path], readFileSync(saves.file));
  expect([piped.code, piped.err, copy.has("plain")]).toEqual([1, expect.stringContaining("already exists"), false]);
  expect(await saves.plasmid("load", saves.file, "cache/copy")).toBe("");
  expect([copy.get("deleted"), copy.get("plain")]).toEqual([undefined, 2]);
});

test("save writes a private file, also in place of a public one", async () => {
  using saves = new Saves();
  saves.open().close();
  const modes = () =>
    readdirSync(saves.path).flatMap(name =>
      name.startsWith("pages.save") ? statSync(join(saves.path, name)).mode : [],
    );
  await saves.plasmid("save", "cache/pages", saves.file);
  expect(modes()).toEqual([0o100600]);
  writeFileSync(saves.file, "a file that has to be kept");
  chmodSync(saves.file, 0o644);
  await saves.plasmid("save", "cache/pages", saves.file);
  expect(modes()).toEqual([0o100600, 0o100600]);
});

test.each([
  ["a file of release 0.2", true],
  ["into a cache that exists", false],
])("after loading %s, later deletions work", async (_, isOldFile) => {
  using saves = new Saves();
  using cache = Cache.open("pages", saves.options);
  for (const tag of ["a", "b"]) cache.deleteByTag(tag);
  cache.set("tagged", 1, { tags: ["users"] });
  cache.set("plain", 2);
  if (isOldFile) {
    using store = saves.messages();
    const fd = openSync(saves.file, "w");
    await saveStore(store, new ByteWriter(fd)).finally(() => closeSync(fd));
  } else {
    await saves.plasmid("save", "cache/pages", saves.file);
    Cache.open("copy", saves.options).close();
  }
  const err = await saves.plasmid("load", saves.file, "cache/copy");
  expect(err).toEqual(isOldFile ? expect.stringContaining("no record of deletions") : "");

  using copy = saves.open("copy");
  expect(copy.get("tagged")).toBe(1);
  copy.deleteByTag("users");
  expect([copy.get("tagged"), copy.get("plain")]).toEqual([undefined, 2]);
  copy.delete("plain");
  await copy.getOrSet("plain", () => 3);
  expect(copy.get("plain")).toBe(3);
  copy.clear();
  expect(copy.has("plain")).toBe(false);
});

test("the time between save and load passes on the cache's clock, and unusable state is refused", () => {
  using saves = new Saves();
  Cache.open("pages", { directory: saves.path, capacity: "32MiB" }).close();
  using from = openMessages("cache/pages", { directory: saves.path });
  using to = saves.messages("copy");
  const state = saveCacheState(from)!;
  for (const damage of [{ clock: NaN }, { invalidations: new Uint8Array(8) }, { expirations: new Uint8Array(8) }])
    expect(() => loadCacheState(to, { ...state, ...damage })).toThrow("is damaged");
  using tiny = openMessages("cache/tiny", { directory: saves.path, capacity: "1MiB" });
  expect(obstacleTo(tiny, state)).toContain("too small");
  loadCacheState(to, { ...state, unixMs: state.unixMs - HOUR });
  expect(saveCacheState(to)!.clock - state.clock).toBeWithin(0.9 * HOUR, 1.1 * HOUR);
});
