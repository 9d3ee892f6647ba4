import { describe, expect, test } from "bun:test";
import { InvalidArgumentError, NodeUnavailableError } from "../../../src/base/errors.ts";
import { Directory } from "../../../src/cluster/directory/directory.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { join, joinFromProcess, PATIENT_MS, renewalsUntil, someNode } from "./join.ts";

describe.skipIf(withoutDirectory).concurrent("nodes", () => {
  test("nodes see each other join, change and leave", async () => {
    await using server = await startDirectory();
    const events: string[] = [];
    await using a = await join(server.url, {
      onJoined: ({ name }) => events.push(`+${name}`),
      onLeft: ({ name }) => events.push(`-${name}`),
    });
    const node = someNode({ name: "b" });
    const b = await join(server.url, { node });
    expect(b.nodes()).toHaveLength(2);
    await until(() => a.nodes().length === 2);
    expect(a.nodes()[1]).toEqual(node);
    b.update({ used: 4096 });
    await until(() => a.nodes()[1]!.used === 4096);
    expect(events).toEqual(["+b"]);
    await b.close();
    await until(() => a.nodes().length === 1);
    expect(events).toEqual(["+b", "-b"]);
  });

  test("a killed node is removed within five renewals, together with its names and copies", async () => {
    await using server = await startDirectory();
    await using a = await join(server.url);
    const { node, child } = await joinFromProcess(
      server,
      `await directory.publish("of the dead", "old"); directory.addCopies(["1"]); await directory.lookUp("x");`,
    );
    await until(() => a.nodes().length === 2);
    await until(async () => (await a.holders("1")).length === 1);
    expect((await a.holders("1"))[0]).toEqual(node);
    expect(await a.lookUp("of the dead")).toBe("old");
    child.kill("SIGKILL");
    expect(await renewalsUntil(server, a.nodes()[0]!, () => a.nodes().length === 1)).toBeLessThanOrEqual(5);
    expect(await a.lookUp("of the dead")).toBeUndefined();
    expect(await a.holders("1")).toEqual([]);
    await a.publish("of the dead", "new");
    expect(await a.lookUp("of the dead")).toBe("new");
  });

  test("a stopped node returns with its names, except those that other nodes have published in the meantime", async () => {
    await using server = await startDirectory();
    await using a = await join(server.url);
    const { child } = await joinFromProcess(
      server,
      `await directory.publish("taken", "old"); await directory.publish("kept", "old");`,
    );
    await until(() => a.nodes().length === 2);
    child.kill("SIGSTOP");
    await until(async () => (await a.lookUp("taken")) === undefined);
    await a.publish("taken", "new");
    child.kill("SIGCONT");
    await until(async () => (await a.lookUp("kept")) === "old");
    expect(await a.lookUp("taken")).toBe("new");
    await until(() => a.nodes().length === 2);
    child.kill("SIGKILL");
  });

  test("a restarted server replaces the previous server of its node", async () => {
    await using server = await startDirectory();
    const events: string[] = [];
    const cluster = "restarts";
    await using a = await join(server.url, {
      cluster,
      onJoined: ({ epoch }) => events.push(`+${epoch}`),
      onLeft: ({ epoch }) => events.push(`-${epoch}`),
    });
    const node = someNode({ epoch: "first-start" });
    await using first = await join(server.url, { cluster, node });
    await first.publish("name", "old");
    await until(() => events.length === 1);
    await using second = await join(server.url, { cluster, node: { ...node, epoch: "second-start" } });
    expect(await second.lookUp("name")).toBe("old");
    await until(() => events.length === 3);
    expect(events).toEqual(["+first-start", "-first-start", "+second-start"]);
    expect(a.nodes().map(({ epoch }) => epoch)).toContain("second-start");
    await until(() => !first.isAvailable);
    await expect(first.publish("name", "old")).rejects.toThrow(NodeUnavailableError);
    expect(second.isAvailable).toBe(true);
  });

  test("clusters with different names do not see each other", async () => {
    await using server = await startDirectory();
    await using a = await join(server.url, { cluster: "one" });
    await using b = await join(server.url, { cluster: "two" });
    await a.publish("name", "ref");
    expect(await b.lookUp("name")).toBeUndefined();
    expect(b.nodes()).toHaveLength(1);
  });

  test("an invalid record in the directory is ignored", async () => {
    await using server = await startDirectory();
    await using x = await join(server.url, { timeoutMs: PATIENT_MS });
    await using y = await join(server.url, { timeoutMs: PATIENT_MS });
    const records = ["{", JSON.stringify({ ...y.nodes()[0], address: "file:///" })];
    for (const [i, other] of [x, y].entries()) {
      const [key, field] = [`${other.prefix}cluster`, `member:${other.nodes()[0]!.id}`];
      const entry = JSON.parse((await server.command("HGET", key, field)) as string);
      // Under another id, so that the node does not repair it.
      const id = String(i).repeat(16);
      const record = records[i]!.replace(entry.id, id);
      await server.command("HSET", key, `member:${id}`, JSON.stringify({ ...entry, id, record, deadline: 1e9 }));
      await server.command("HSET", key, "members", `${await server.command("HGET", key, "members")} ${id}`);
    }
    await using a = await join(server.url);
    expect(a.nodes()).toHaveLength(3);
  });

  test("an address may contain the default port or an IPv6 address", async () => {
    await using server = await startDirectory();
    for (const address of ["http://10.0.0.1:80", "https://node:443", "https://[::1]:7420", "http://Node-1:7420"]) {
      await using a = await join(server.url, { node: someNode({ address }) });
      expect(a.nodes()[0]!.address).toBe(address);
    }
  });

  test("invalid options are refused", async () => {
    await using server = await startDirectory();
    const options = { url: server.url, cluster: "tests", node: someNode() };
    for (const wrong of [
      { cluster: "a:b" },
      { cluster: "*" },
      { url: "not a URL" },
      { node: someNode({ id: "1" }) },
      { node: someNode({ address: "http://u:p@host:1" }) },
      { node: someNode({ address: "http://host:1/path" }) },
      { node: someNode({ capacity: -1 }) },
    ]) {
      await expect(Directory.connect({ ...options, ...wrong })).rejects.toThrow(InvalidArgumentError);
    }
  });
});
