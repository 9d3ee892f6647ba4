import { afterEach, expect, test } from "bun:test";
import { chmodSync, existsSync, mkdirSync, readdirSync, utimesSync } from "node:fs";
import { dirname, join } from "node:path";
import { codeCacheDirectory, MAX_CACHES } from "../../src/code-cache/directory.ts";
import { temporaryFolder } from "../support/program.ts";

const { PLASMID_CODE_CACHE, XDG_CACHE_HOME } = process.env;
afterEach(() => {
  for (const [name, value] of Object.entries({ PLASMID_CODE_CACHE, XDG_CACHE_HOME })) {
    if (value === undefined) delete process.env[name];
    else process.env[name] = value;
  }
});

test("nothing is created below a directory that others control", () => {
  using folder = temporaryFolder("code-cache");
  chmodSync(folder.path, 0o777);
  process.env.PLASMID_CODE_CACHE = join(folder.path, "cache", "code");
  expect(codeCacheDirectory("/app", true)).toBeUndefined();
  expect(readdirSync(folder.path)).toEqual([]);
});

test("a new installation removes the least recently used caches beyond the limit, and nothing else", () => {
  using folder = temporaryFolder("code-cache");
  process.env.PLASMID_CODE_CACHE = folder.path;
  const other = join(folder.path, "node_modules", "left-pad");
  mkdirSync(other, { recursive: true });
  utimesSync(other, 0, 0);
  const caches = Array.from({ length: MAX_CACHES + 2 }, (_, i) => {
    const cache = codeCacheDirectory(`/releases/${i}`, true)!;
    utimesSync(cache, i + 1, i + 1);
    return cache;
  });
  expect(caches.filter(existsSync)).toEqual(caches.slice(2));
  expect(readdirSync(dirname(other))).toHaveLength(MAX_CACHES + 1);
  expect(codeCacheDirectory("/releases/2", true)).toBe(caches[2]!);
  codeCacheDirectory("/releases/next", true);
  expect(caches.slice(2, 5).map(existsSync)).toEqual([true, false, true]);
});

test("the cache is in the user's cache directory by default, and a relative path disables it", () => {
  using folder = temporaryFolder("code-cache");
  process.env.XDG_CACHE_HOME = folder.path;
  delete process.env.PLASMID_CODE_CACHE;
  expect(codeCacheDirectory("/app", true)).toStartWith(join(folder.path, "plasmid", "code"));
  process.env.PLASMID_CODE_CACHE = "relative";
  expect(codeCacheDirectory("/app", true)).toBeUndefined();
});
