import { expect, test } from "bun:test";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import dashboard from "../../../deploy/grafana.json";
import { root } from "../../../scripts/paths.ts";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { Store } from "../../../src/index.ts";
import { failEmails } from "../../channel/failed-emails.ts";
import { TestCluster } from "../../cluster/cluster.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { TestServer } from "../client.ts";

const PROMTOOL = Bun.which("promtool");
/** Labels that Prometheus adds to each target's metrics. */
const OF_THE_TARGET = ["job", "instance"];

const EXPRESSIONS = dashboard.panels.flatMap(({ title, targets }) => targets.map(({ expr }) => ({ title, expr })));
const OF_CLUSTERS = EXPRESSIONS.filter(({ expr }) => expr.includes("plasmid_cluster_"));
const VARIABLES = dashboard.templating.list.flatMap(({ definition }) => definition ?? []);

async function metricsOf(server: TestServer): Promise<string> {
  // This waits for the housekeeping thread to start, for which the metrics wait only briefly.
  await (await server.fetch("/v1/caches")).text();
  const response = await server.fetch("/metrics");
  expect(response.headers.get("content-type")).toStartWith("text/plain; version=0.0.4");
  return await response.text();
}

function promtool(args: string[], input: string): string {
  const { exitCode, stdout, stderr } = Bun.spawnSync([PROMTOOL!, ...args], { stdin: Buffer.from(input) });
  return exitCode === 0 ? "" : `${stdout}${stderr}`;
}

test.skipIf(PROMTOOL === null)("promtool finds no problems in the metrics of two stores", async () => {
  await using server = await TestServer.start({ stores: ["main", "a-second.one"] });
  using store = Store.open("main", { directory: server.directory });
  store.put(new Uint8Array(100_000), { name: "object" });
  const text = await metricsOf(server);
  expect(promtool(["check", "metrics"], text)).toBe("");
  expect(text).toContain('plasmid_sealed_objects_total{store="main"} 1\n');
  expect(text).toContain('plasmid_sealed_objects_total{store="a-second.one"} 0\n');
});

test("the metrics cover channels, and the caches that other processes use", async () => {
  await using server = await TestServer.start();
  const { directory } = server;
  using store = Store.open("main", { directory });
  await failEmails(store, [1, 2], new Error("bad"));
  using odd = Channel.open(store, 'a"} 1\n\\');
  await odd.send(1, { delay: "1h" });
  using cache = Cache.open("pages", { directory, capacity: "4MiB" });
  cache.set("a", 1);
  cache.get("a");
  const program = `const { Cache } = await import(${JSON.stringify(join(root, "src/cache/index.ts"))});
    const cache = Cache.open("pages", ${JSON.stringify({ directory })});
    for (const key of ["a", "b"]) cache.get(key);`;
  expect(await Bun.spawn([process.execPath, "-e", program]).exited).toBe(0);
  const text = await metricsOf(server);
  expect(text.split("\n")).toContainValues([
    'plasmid_cache_hits_total{cache="pages"} 2',
    'plasmid_cache_misses_total{cache="pages"} 1',
    'plasmid_channel_messages{store="main",channel="failed",state="ready"} 2',
    'plasmid_channel_dead_letters{store="main",channel="failed"} 2',
    'plasmid_channel_oldest_message_age_seconds{store="main",channel="emails"} 0',
    String.raw`plasmid_channel_messages{store="main",channel="a\"} 1\n\\",state="delayed"} 1`,
  ]);
  expect(undocumented(text)).toEqual([]);
  if (PROMTOOL !== null) expect(promtool(["check", "metrics"], text)).toBe("");
});

test("each query of the Grafana dashboard uses existing metrics and labels", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  Channel.open(store, "jobs").close();
  Cache.open("pages", { directory: server.directory, capacity: "4MiB" }).close();
  const queries = EXPRESSIONS.filter(query => !OF_CLUSTERS.includes(query)).map(({ expr }) => expr);
  expect(checkQueries(await metricsOf(server), [...queries, ...VARIABLES])).toBeGreaterThan(10);
});

test.skipIf(withoutDirectory)(
  "a node reports the metrics of its cluster that the dashboard uses",
  async () => {
    await using cluster = await TestCluster.start(2);
    const [first, second] = cluster.nodes as [(typeof cluster.nodes)[0], (typeof cluster.nodes)[0]];
    const [large, small] = [new Uint8Array(3_000_000), new Uint8Array(1000)].map(value => first.store.put(value));
    const there = [large!, small!].map(ref => second.store.parse(ref.export()));
    await second.store.get(there);
    const textOf = async ({ server }: typeof first) => await (await server.fetch("/metrics")).text();
    const figure = (text: string, name: string) =>
      Number(new RegExp(`^plasmid_cluster_${name} (.*)$`, "m").exec(text)?.[1]);
    await until(async () => figure(await textOf(first), "needed_objects") === 2);
    // Not earlier: without these refs, the second node only caches the objects.
    for (const ref of there) ref[Symbol.dispose]();
    const [sender, receiver] = [await textOf(first), await textOf(second)];
    expect(["nodes", "directory_available"].map(name => figure(sender, name))).toEqual([2, 1]);
    expect(figure(sender, "sent_bytes_total")).toBeWithin(3_001_000, 3_002_000);
    expect(figure(receiver, "received_bytes_total")).toBe(figure(sender, "sent_bytes_total"));
    expect(["fetched_objects_total", "failed_fetches_total"].map(name => figure(receiver, name))).toEqual([2, 0]);
    expect(undocumented(sender)).toEqual([]);
    if (PROMTOOL !== null) expect(promtool(["check", "metrics"], sender)).toBe("");
    const queries = OF_CLUSTERS.map(({ expr }) => expr);
    expect(checkQueries(sender, queries)).toBeGreaterThan(5);
  },
  60_000,
);

/** Returns the names of the metrics that the manual's table lacks. */
function undocumented(metrics: string): string[] {
  const page = readFileSync(join(root, "docs/reference/metrics.md"), "utf8");
  const listed = [...page.matchAll(/^\| `(\w+_)`.*\| (.*) \|$/gm)].flatMap(([, prefix, names]) =>
    [...names!.matchAll(/`(\w+)`/g)].map(([, name]) => `${prefix}${name}`),
  );
  return [...metrics.matchAll(/^# TYPE (\w+)/gm)].map(([, name]) => name!).filter(name => !listed.includes(name));
}

/** Expects that the metrics and labels of each query exist. Returns the number of metrics. */
function checkQueries(metrics: string, queries: readonly string[]): number {
  const labels = new Map<string, string[]>();
  for (const [, name, list = ""] of metrics.matchAll(/^(\w+)(?:\{(.*)\})? /gm)) {
    labels.set(
      name!,
      [...list.matchAll(/(\w+)="/g)].map(match => match[1]!),
    );
  }
  const used = new Set<string>();
  for (const text of queries) {
    const found = [...text.matchAll(/\b((?:plasmid|process)_\w+)(?:\{([^}]*)\}|, (\w+))?/g)];
    expect(found).not.toBeEmpty();
    for (const [, name, matchers = "", variable] of found) {
      const known = [...(labels.get(name!) ?? []), ...OF_THE_TARGET];
      const named = [...matchers.matchAll(/(\w+)\s*[=!]/g)].map(match => match[1]!);
      expect({ name, exists: labels.has(name!) }).toEqual({ name, exists: true });
      expect(known).toContainValues([...named, ...(variable === undefined ? [] : [variable])]);
      used.add(name!);
    }
  }
  return used.size;
}

test.skipIf(PROMTOOL === null)("each query of the Grafana dashboard is valid", () => {
  const folder = mkdtempSync(join(tmpdir(), "plasmid-rules-"));
  try {
    const rules = EXPRESSIONS.map(({ expr }, i) => ({
      record: `query:${i}`,
      expr: expr.replaceAll("$__rate_interval", "1m").replace(/\$\w+/g, ".*"),
    }));
    const file = join(folder, "rules.yml");
    writeFileSync(file, JSON.stringify({ groups: [{ name: "dashboard", rules }] }));
    expect(promtool(["check", "rules", file], "")).toBe("");
  } finally {
    rmSync(folder, { recursive: true });
  }
});
