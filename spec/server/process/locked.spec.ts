import { expect, spyOn, test } from "bun:test";
import { Store } from "../../../src/index.ts";
import { startProcess } from "../../store/process.ts";
import { TestServer } from "../client.ts";
import { TestFolder } from "../serve.ts";

test("a stopped lock holder delays only one request, and the store is served again after it exits", async () => {
  using folder = new TestFolder();
  // The first Store of a process decides about the timeout.
  using _ = Store.open("main", { directory: folder.path, capacity: "8MiB", lockTimeout: 200 });
  await using server = await TestServer.start({ directory: folder.path, stores: ["main", "other"], capacity: "8MiB" });
  expect((await server.fetch("/v1/stores/main/objects")).status).toBe(200);
  const child = startProcess(async ({ Segment, say }, directory) => {
    const segment = Segment.open(directory, "main", {
      capacity: 0,
      maxObjects: 0,
      maxClients: 0,
      lockTimeoutMs: 0,
      flags: 0,
    });
    say("holding");
    segment.core.plasmid_test_hold_lock(segment.at, 60_000);
  }, folder.path);
  try {
    expect(await child.line()).toBe("holding");
    while ((await server.fetch("/metrics")).ok) await Bun.sleep(5);
    using stats = spyOn(Store.prototype, "stats");
    for (const path of ["/metrics", "/v1/stores/main/stats", "/v1/stores/main/objects"]) {
      const response = await server.fetch(path);
      expect(response.status).toBe(503);
      expect(await response.text()).toContain(`rocess ${child.pid} has held the lock`);
    }
    expect(stats).not.toHaveBeenCalled();
    expect((await server.fetch("/v1/stores/other/stats")).status).toBe(200);
  } finally {
    child.signal("SIGKILL");
  }
  while (!(await server.fetch("/metrics")).ok) await Bun.sleep(5);
  expect((await server.fetch("/v1/stores/main/objects")).status).toBe(200);
});
