/** What `ls`, `top` and `get` show to a person on a terminal. */
import { expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { Cache } from "../../src/cache/index.ts";
import { load, save } from "../../src/snapshot/index.ts";
import { Counter } from "../../src/sync/index.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { failEmails } from "../channel/failed-emails.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { onTerminal } from "./on-terminal.ts";
import { output, run } from "./plasmid.ts";

cleanUpAfterEach();

const openCache = () => Cache.open(freshName(), { capacity: "4MiB", lifetime: "last-close", directory });

async function linesOf(...args: string[]): Promise<string[]> {
  const { code, shown } = await onTerminal(args, { variables: { NO_COLOR: "1" } });
  expect(code).toBe(0);
  return shown.trimEnd().split("\r\n");
}

/** The column NAME of `ls`. */
const namesIn = (lines: readonly string[]) => lines.map(line => line.slice(lines[0]!.indexOf("NAME")));

test("ls lists the names first and summarizes the rest, but prints every object into a pipe", async () => {
  const store = freshStore();
  for (let i = 0; i < 50; i++) store.put(i, { pin: true });
  store.put(new Uint8Array(5000), { name: "zebra", pin: true });
  store.put(1, { name: "apple", pin: true });
  new Counter(store, "visits").add();
  const { objects } = store.stats();

  const lines = await linesOf("ls", store.name);
  expect(namesIn(lines.slice(0, -1))).toEqual(["NAME", "apple", "counter visits", "zebra"]);
  expect(lines.at(-1)).toBe(`${objects - 3} objects without a name, 50 bytes; --all lists them`);

  const all = namesIn(await linesOf("ls", store.name, "--all", "--sort", "size"));
  expect([all[1], all.length]).toEqual(["zebra", objects + 1]);
  expect(all.slice(4).every(name => name.startsWith("plasmid:"))).toBe(true);
  expect(await linesOf("ls", store.name, "--json")).toHaveLength(objects);

  const piped = namesIn((await output(["ls", store.name])).trimEnd().split("\n"));
  expect([piped.length, piped[1]]).toEqual([objects + 1, expect.stringMatching(/^plasmid:/)]);
});

test("ls lists internal objects only with --all, and a user's objects of similar names always", async () => {
  using folder = temporaryFolder("listings");
  const [saved, store] = [freshStore(), freshStore()];
  saved.put(1, { name: "snapshot of mine" });
  new Counter(store, "plasmid load").add();
  await save(saved, join(folder.path, "saved"));
  await load(store, join(folder.path, "saved"), { once: true });
  await failEmails(store, [1], new Error("no"));
  const piped = async (...args: string[]) => (await output(args)).trimEnd().split("\n");
  for (const list of [linesOf, piped]) {
    const named = async (...flags: string[]) =>
      namesIn(await list("ls", store.name, ...flags)).filter(name =>
        /^(snapshot|counter|channel|failures) /.test(name),
      );
    const own = ["channel emails", "channel failed", "counter plasmid load", "snapshot of mine"];
    expect((await named()).sort()).toEqual(own);
    expect(await named("--all")).toEqual(
      expect.arrayContaining([...own, "failures failed", expect.stringMatching(/^snapshot loaded/)]),
    );
  }
  expect(await piped("ls", store.name, "--json", "--all")).toHaveLength(store.stats().objects);
});

test("top has column headings", async () => {
  const store = freshStore();
  store.put(1, { pin: true });
  const [, headings, ...rows] = await linesOf("top", store.name);
  expect(headings!.trim().split(/ +/)).toEqual(["PID", "KIND", "OBJECTS", "SIZE", "OLDEST"]);
  expect(rows.find(row => row.includes("pin"))!.indexOf("pin")).toBe(headings!.indexOf("KIND"));
});

test("q ends top --live, and restores the screen and the terminal's settings", async () => {
  const store = freshStore();
  const { shown } = await onTerminal(["top", store.name, "--live", "--every", "10min"], {
    launcher: ["sh", "-c", 'before=$(stty -g); "$@"; echo "exit $?"; [ "$before" = "$(stty -g)" ] && echo same', "sh"],
    until: shown => shown.includes(`${store.name}: `),
    keys: "xq",
  });
  expect(shown).toEndWith("\u001b[?25h\u001b[?1049lexit 0\r\nsame\r\n");
});

test("top --cache omits a process that died, but keeps its counts in the total", async () => {
  using cache = openCache();
  const program = `const { Cache } = await import(${JSON.stringify(join(root, "src/cache/index.ts"))});
    Cache.open(${JSON.stringify(cache.name)}, { directory: ${JSON.stringify(directory)} }).get("missing");
    process.kill(process.pid, "SIGKILL");`;
  await Bun.spawn([process.execPath, "-e", program]).exited;
  const [, , ...rows] = await linesOf("top", "--cache", cache.name);
  expect(rows.map(row => row.trim().split(/ +/).slice(0, 3))).toEqual([
    ["total", "0", "1"],
    [String(process.pid), "0", "0"],
  ]);
});

test("get prints a nested array of numbers on one line, and a whole one in a few", async () => {
  const store = freshStore();
  const thirds = Float64Array.from({ length: 1000 }, (_, i) => i / 3);
  const ids = Array.from({ length: 500 }, (_, i) => i);
  store.put(
    { thirds, ids, tensor: new Tensor(thirds, [10, 100]), few: [1n, -0], none: new Int8Array(0) },
    { name: "value", pin: true },
  );
  expect(await linesOf("get", "value", "--store", store.name)).toEqual([
    "{",
    "  thirds: Float64Array(1000) [ 0, 0.3333333333333333, 0.6666666666666666, 1, 1.3333333333333333, … 995 more ],",
    "  ids: [ 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, … 485 more ],",
    "  tensor: float64 [10, 100] [ 0, 0.3333333333333333, 0.6666666666666666, 1, 1.3333333333333333, … 995 more ],",
    "  few: [ 1n, -0 ],",
    "  none: Int8Array(0) []",
    "}",
  ]);
  const whole = await linesOf("get", "value", "--key", "thirds", "--store", store.name);
  expect(whole.length).toBeWithin(5, 15);
  expect(whole.filter(line => line.length > 84)).toEqual([]);
  expect(whole.at(-1)).toEndWith(" more ]");
});

test("a cache's entries are listed, read and removed by their keys", async () => {
  using cache = openCache();
  const at = ["--store", `cache/${cache.name}`];
  const long = "k".repeat(600);
  cache.set("/users", { count: 2 });
  cache.set(long, "long");
  cache.namespace("eu").namespace("fr").set("/users", "inner");

  expect(namesIn(await linesOf("ls", ...at, "--prefix", "/u"))).toEqual([
    "NAME",
    "/users",
    "/users  (namespace eu, namespace fr)",
  ]);
  expect(await linesOf("get", "/users", ...at)).toEqual(["{ count: 2 }"]);
  const read = await Promise.all([
    output(["get", "/users", "--cache", cache.name, "--key", "count"]),
    output(["get", long, ...at]),
    output(["get", "/users", ...at, "--namespace", "eu", "--namespace", "fr"]),
    output(["get", "=/users", ...at]),
  ]);
  expect(read).toEqual(["2\n", "long", "inner", expect.stringMatching(/^\[\{"count":2\},/)]);
  await output(["rm", "/users", ...at]);
  expect(cache.has("/users")).toBe(false);
});

test("get does not print a cached value that has expired or was invalidated, and reports a stale one", async () => {
  using cache = openCache();
  cache.set("expired", 1, { ttl: 0 });
  cache.set("tagged", 1, { tags: ["users"] });
  cache.set("stale", 1, { ttl: 0, grace: "1h" });
  cache.deleteByTag("users");
  const get = (key: string) => run(["get", key, "--cache", cache.name]);
  for (const result of await Promise.all(["expired", "tagged", "missing"].map(get)))
    expect(result).toEqual({ code: 1, out: "", err: expect.stringContaining("has no value for") });
  expect(await get("stale")).toEqual({ code: 0, out: "1\n", err: expect.stringContaining("is stale") });
  expect(cache.stats().total).toMatchObject({ hits: 0, misses: 0 });
});
