// Next.js wraps these functions, and fails a prerender that calls one. Applications also seed or mock them.
import { expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { random } from "../../src/runtime/values/random.ts";
import { runText, well } from "../support/program.ts";

/** Code that runs only in Plasmid's own processes, or in its preload. */
const OUTSIDE_APPLICATIONS = /^(cli|server|code-cache|capture|cluster(?!\/index))\/|^tasks\/code\/served-code/;

function filesWith(pattern: RegExp): string[] {
  const codeOf = (file: string) => readFileSync(join(root, "src", file), "utf8").replaceAll(/^ *(\/?\*|\/\/).*/gm, "");
  const files = readdirSync(join(root, "src"), { recursive: true, encoding: "utf8" });
  return files.filter(file => /\.[jt]s$/.test(file) && pattern.test(codeOf(file)));
}

test("the sources use runtime/values/random.ts and unixMs instead of the globals", () => {
  expect(filesWith(/Math\.random/)).toEqual([]);
  const watched = /Date\.now|\bDate\(\)|\b(getRandomValues|random(UUID|Bytes|FillSync|Int))\(/;
  expect(filesWith(watched).filter(file => !OUTSIDE_APPLICATIONS.test(file))).toEqual([]);
});

test("loading and using the package calls none of them", async () => {
  const ended = await runText(`
    for (const [object, name] of [[Math, "random"], [Date, "now"], [crypto, "randomUUID"], [crypto, "getRandomValues"]]) {
      const original = object[name].bind(object);
      object[name] = (...args) => (console.log(new Error(name).stack), original(...args));
    }
    const { Store } = await import("plasmid-store");
    const { Cache } = await import("plasmid-store/cache");
    const { encode } = await import("plasmid-store/codec");
    const { SharedMap } = await import("plasmid-store/collections");
    const options = { capacity: "4MiB", lifetime: "last-close" };
    using store = Store.open("main", options);
    using cache = Cache.open("main", { ...options, ttl: "1h", jitter: 0.1 });
    const map = store.peek(store.put(SharedMap.from(Array.from({ length: 100 }, (_, id) => [id, { id }]))));
    for (const [id, record] of map) await cache.getOrSet(String(id), () => record);
    encode(class {}, { code: true });
    store.usage();
    console.log(cache.get("7").id);`);
  expect(ended).toEqual({ ...well, stdout: "7\n" });
});

test("successive random numbers cover the unit square evenly", () => {
  const cells = Array<number>(100).fill(0);
  for (let i = 0; i < 100_000; i++) cells[10 * Math.floor(10 * random()) + Math.floor(10 * random())]!++;
  // That is eight standard deviations.
  expect(cells.map(count => Math.abs(count - 1000) < 250)).toEqual(Array(100).fill(true));
});
