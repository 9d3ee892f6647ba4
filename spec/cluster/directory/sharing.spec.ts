import { describe, expect, test } from "bun:test";
import { VersionError } from "../../../src/base/errors.ts";
import { Directory } from "../../../src/cluster/directory/directory.ts";
import type { ClusterNode } from "../../../src/cluster/directory/node.ts";
import { KEY_SPARE_MS } from "../../../src/cluster/timeouts.ts";
import { OWN_RELEASE } from "../../../src/tasks/protocol/release.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { join, joinAndWatch, PATIENT_MS, someNode } from "./join.ts";

// spec/compat/clusters.spec.ts has the cases with real nodes of the last release.

const LATER = OWN_RELEASE.sharing + 1;

/** Lists a node under another sharing number, with the fields that all releases keep. Returns a reader of its keys. */
async function listForeign(
  server: DirectoryServer,
  sharing: number,
  node: ClusterNode,
  { leftMs = PATIENT_MS, nameless = false } = {},
): Promise<() => Promise<unknown>> {
  const prefix = `plasmid:tests:${sharing === 0 ? "" : `${sharing}:`}`;
  const fence = `${node.epoch}/${node.state === "restarting" ? "closed" : 1}`;
  const entry = { id: node.id, record: JSON.stringify(node), fence, timeout: 2000, life: PATIENT_MS, nameless };
  await server.command("HSET", `${prefix}cluster`, "members", node.id, `member:${node.id}`, JSON.stringify(entry));
  await server.command("SET", `${prefix}lease:${node.id}`, "1", "PX", String(KEY_SPARE_MS + leftMs));
  return () => server.command("HGETALL", `${prefix}cluster`);
}

describe.skipIf(withoutDirectory).concurrent("a node with another sharing number", () => {
  test.each([
    [0, undefined, "0.8 or earlier"],
    [LATER, "7.0.0", "7.0.0"],
  ])("%d keeps a new server from joining, which writes nothing", async (sharing, release, text) => {
    await using server = await startDirectory();
    const other = someNode({ name: "other", release });
    await listForeign(server, sharing, other);
    const check = () => Directory.checkSharing({ url: server.url }, "tests", someNode().address);
    for (const attempt of [check, () => join(server.url)]) {
      const error = await attempt().catch(error => error);
      expect(error).toBeInstanceOf(VersionError);
      expect(error.message).toContain(
        `node other at ${other.address} has release ${text} (sharing number ${sharing}), which cannot work with release ${OWN_RELEASE.release}`,
      );
    }
    expect(await server.command("DBSIZE")).toBe(2);
    await using _elsewhere = await join(server.url, { cluster: "another" });
  });

  test("is found by a user without PTTL too", async () => {
    await using server = await startDirectory();
    await listForeign(server, LATER, someNode());
    await server.command("ACL", "SETUSER", "one", "on", ">secret", "~plasmid:tests:*", "&*", "+@all", "-pttl");
    await expect(join(server.url.replace("//", "//one:secret@localhost"))).rejects.toThrow(VersionError);
  });

  test("does not count once its heartbeat has expired, or if it is this node's previous server", async () => {
    await using server = await startDirectory();
    const node = someNode();
    await listForeign(server, LATER, someNode(), { leftMs: -1 });
    await listForeign(server, 0, someNode({ id: node.id }));
    await Directory.checkSharing({ url: server.url }, "tests", node.address);
    await using a = await join(server.url, { node });
    expect(a.nodes()).toHaveLength(1);
  });

  test("does not keep a running node from writing its entries again", async () => {
    await using server = await startDirectory();
    let returns = 0;
    await using a = await join(server.url, { onReturned: () => returns++ });
    await a.publish("name", "ref");
    await listForeign(server, 0, someNode());
    await server.command("DEL", `${a.prefix}cluster`);
    await until(() => returns > 0);
    expect(await a.lookUp("name")).toBe("ref");
    expect(a.nodes()).toHaveLength(1);
  });

  test("is awaited, with its names, if it has stopped for a restart", async () => {
    await using server = await startDirectory();
    const stopped = someNode({ name: "b", state: "restarting" });
    const readKeys = await listForeign(server, 0, stopped);
    const before = await readKeys();
    await using a = await joinAndWatch(server.url);
    expect(a.nodes().map(({ state }) => state)).toEqual(["active", "restarting"]);
    const found = a.waitFor("name");
    const names = [{ name: "name", ref: "saved", version: 5 }];
    await using _b = await join(server.url, { node: someNode({ id: stopped.id, name: "b" }), names });
    expect(await found).toBe("saved");
    await until(() => a.events.length === 3);
    expect(a.events).toEqual(["joined b", "restarted b", "joined b"]);
    expect(await readKeys()).toEqual(before);
  });

  test("is awaited only for the rest of its grace period", async () => {
    await using server = await startDirectory();
    await listForeign(server, 0, someNode({ state: "restarting" }), { leftMs: 1000 });
    await using a = await join(server.url);
    await until(() => a.nodes().length === 1);
    await a.publish("name", "ref");
  });
});

test.skipIf(withoutDirectory)("releases with the same sharing number join each other", async () => {
  await using server = await startDirectory();
  await using a = await join(server.url, { node: someNode({ release: OWN_RELEASE.release }) });
  await using b = await join(server.url, { node: someNode({ release: "7.0.0" }) });
  await b.publish("name", "ref");
  expect([await a.lookUp("name"), b.nodes().length]).toEqual(["ref", 2]);
});
