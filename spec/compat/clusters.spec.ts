// Nodes of the last release never join ours, and a cluster that restarts with this release keeps its data.
import { describe, expect, test } from "bun:test";
import { root } from "../../scripts/paths.ts";
import { connect } from "../../src/cluster/index.ts";
import { MIN_INHERITED_PIN_MS } from "../../src/cluster/timeouts.ts";
import { ObjectRef } from "../../src/index.ts";
import { OWN_RELEASE } from "../../src/tasks/protocol/release.ts";
import { prefixOf } from "../cluster/renewals.ts";
import { type ServeProcess, TestFolder } from "../server/serve.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../support/directory.ts";
import { installForTests } from "./installed.ts";
import { clusterFlags, createApp, env, serve, untilJoined } from "./live.ts";
import { LAST_RELEASE } from "./releases.ts";

// Node B publishes a name, and its object is all that refers to one on node A.
const FILL = `
  import { connect } from "plasmid-store/cluster";
  const [a, b] = await Promise.all(process.argv.slice(2).map(directory => connect("main", { directory })));
  const inner = a.store.put("on A");
  const held = b.store.parse(String(inner));
  await b.store.putAsync({ held }, { name: "outer", pin: "name", anywhere: true });
  while (!a.store.holders(inner).some(({ kind }) => kind === "pin")) await Bun.sleep(20);
  console.log(String(inner));`;

function startNode(
  checkout: string,
  redis: DirectoryServer,
  { path }: TestFolder,
  name: string,
): Promise<ServeProcess> {
  return serve(checkout, path, ["--capacity", "16MiB", "--node-name", name, ...clusterFlags(redis, path)]);
}

async function stop({ child }: ServeProcess): Promise<void> {
  child.kill("SIGTERM");
  expect(await child.exited).toBe(0);
}

describe.skipIf(withoutDirectory || !LAST_RELEASE.runs)(`a cluster of release ${LAST_RELEASE.name}`, () => {
  const last = installForTests(LAST_RELEASE);

  test("refuses an upgraded node until all have stopped, and then loses no name or reference", async () => {
    await using redis = await startDirectory();
    using a = new TestFolder();
    using b = new TestFolder();
    using app = createApp(last.path, { "fill.js": FILL });
    await using oldA = await startNode(last.path, redis, a, "a");
    await using oldB = await startNode(last.path, redis, b, "b");
    await untilJoined(oldA, oldB);
    const inner = (await Bun.spawn(app.command("fill.js", a.path, b.path), { env }).stdout.text()).trim();

    await stop(oldA);
    await expect(startNode(root, redis, a, "a")).rejects.toThrow(
      new RegExp(`node b at \\S+ has release ${LAST_RELEASE.name}.0`),
    );
    expect(await redis.command("KEYS", `${prefixOf("main")}*`)).toEqual([]);
    // The refused server has left the store to its release.
    await using againA = await startNode(last.path, redis, a, "a");
    await Promise.all([stop(againA), stop(oldB)]);

    await using newA = await startNode(root, redis, a, "a");
    using onA = await connect("main", { directory: a.path });
    const outer = onA.get<{ held: ObjectRef }>("outer", { anywhere: true });
    expect((await onA.nodes()).map(({ state }) => state)).toEqual(["active", "restarting"]);
    // After this time, a server releases what no listed node needs.
    await Bun.sleep(MIN_INHERITED_PIN_MS + 500);
    expect(onA.store.holders(ObjectRef.parse(inner)).map(({ kind }) => kind)).toContain("pin");
    await using newB = await startNode(root, redis, b, "b");
    await untilJoined(newA, newB);
    using onB = await connect("main", { directory: b.path });
    expect(await onB.get(onB.store.parse(String((await outer).held)))).toBe("on A");
    expect(newA.log + newB.log).not.toMatch(/misconfigured|died|failed/);
  }, 120_000);

  test("refuses to start beside a node of this release, which keeps working", async () => {
    await using redis = await startDirectory();
    using a = new TestFolder();
    using b = new TestFolder();
    await using current = await startNode(root, redis, a, "a");
    await expect(startNode(last.path, redis, b, "b")).rejects.toThrow(`has release ${OWN_RELEASE.release}`);
    using onA = await connect("main", { directory: a.path });
    await onA.store.putAsync(1, { name: "one", pin: "name", anywhere: true });
    await untilJoined(current);
    expect(await onA.get<number>("one", { anywhere: true })).toBe(1);
  }, 120_000);
});
