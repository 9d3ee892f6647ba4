import { expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Store, StoreFullError } from "../../../src/index.ts";
import { TestServer } from "../client.ts";

test("stats, top, the list of processes and the metrics agree on a process's forced collections", async () => {
  await using server = await TestServer.start({ capacity: "1MiB" });
  using store = Store.open("main", { directory: server.directory, fullTimeout: 0 });
  expect(store.stats().forcedCollections).toBe(0);
  store.put(new Uint8Array(700_000), { pin: true });
  expect(() => store.put(new Uint8Array(700_000))).toThrow(StoreFullError);
  const { forcedCollections, forcedCollectionMs, forcedYoungCollections } = store.stats();
  expect(Math.min(forcedCollections, forcedCollectionMs, forcedYoungCollections)).toBeGreaterThan(0);

  const row = { pid: process.pid, forcedCollections, forcedCollectionMs };
  expect(await (await server.fetch("/v1/stores/main/processes")).json()).toMatchObject({ processes: [row] });
  const metrics = await (await server.fetch("/metrics")).text();
  const labels = `{store="main",pid="${process.pid}",generation="full"}`;
  expect(metrics).toContain(`plasmid_forced_collections_total${labels} ${forcedCollections}\n`);
  expect(metrics).toContain(`plasmid_forced_collection_seconds_total${labels} ${forcedCollectionMs / 1000}\n`);
  const top = [process.execPath, join(root, "src/cli/main.ts"), "top", "main", "--directory", server.directory];
  const out = await Bun.spawn(top).stdout.text();
  expect(out).toMatch(new RegExp(`FULL GCS.*\\n +${process.pid} +${forcedCollections} +${forcedCollectionMs} ms`));
});
