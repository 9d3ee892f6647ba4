import { describe, expect, test } from "bun:test";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import { selfSigned, withoutOpenssl } from "../../support/certificate.ts";
import { type DirectoryServer, freePort, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { join } from "./join.ts";
import { TestSentinel } from "./sentinel.ts";

const hasNodes = async (server: DirectoryServer) => ((await server.command("KEYS", "*")) as string[]).length > 0;

/** Opens a blocked and a subscribed connection, and returns a promise that resolves when both have ended. */
async function idleConnections(node: Directory) {
  const [blocked, subscribed] = await Promise.all([node.openConnection(), node.openConnection()]);
  await subscribed.subscribe("channel", () => {});
  const blocking = blocked.command(["BLPOP", "list", "0"], Infinity).catch(() => {});
  return { ended: Promise.all([blocking, blocked.ended, subscribed.ended]) };
}

/** Waits until the node's connections lead to `server`, and it has its name again. */
async function arrivesAt(server: DirectoryServer, node: Directory): Promise<void> {
  const id = async (info: Promise<unknown>) => /run_id:(\w+)/.exec(String(await info))![1];
  await until(async () => (await hasNodes(server)) && node.isAvailable);
  const connection = await node.openConnection();
  expect(await id(connection.command(["INFO"]))).toBe(await id(server.command("INFO")));
  connection.close();
  await until(() => node.isAvailable);
  expect(await node.lookUp("name")).toBe("ref");
}

describe.skipIf(withoutDirectory).concurrent("Sentinel", () => {
  test("all connections follow a failover while the old primary stays up", async () => {
    await using old = await startDirectory();
    await using next = await startDirectory();
    const port = await old.startOnPort("--port", "--repl-diskless-sync-delay", "0");
    await next.startOnPort("--port", "--replicaof", "127.0.0.1", String(port));
    await until(async () => String(await next.command("INFO")).includes("master_link_status:up"));
    await using sentinel = await TestSentinel.start(port);
    await using node = await join(`redis+sentinel://127.0.0.1:${freePort()},${sentinel.address}/main`);
    await node.publish("name", "ref");
    const { ended } = await idleConnections(node);
    await until(() => sentinel.command("SENTINEL", "FAILOVER", "main").then(Boolean, () => false));
    await ended;
    await arrivesAt(next, node);
  });

  test("the newest configuration wins, also after its sentinel has stopped answering", async () => {
    await using old = await startDirectory();
    await using next = await startDirectory();
    await using stale = await TestSentinel.start(await old.startOnPort("--port"));
    await using fresh = await TestSentinel.start(await next.startOnPort("--port"), "sentinel config-epoch main 1");
    await using node = await join(`redis+sentinel://${stale.address},${fresh.address}/main`);
    await node.publish("name", "ref");
    await arrivesAt(next, node);
    fresh.freeze();
    await arrivesAt(next, node);
    await stale[Symbol.asyncDispose]();
    await arrivesAt(next, node);
  });

  test("a server that a sentinel names is not used if it is a replica", async () => {
    await using server = await startDirectory();
    const port = await server.startOnPort("--port", "--replicaof", "127.0.0.1", String(freePort()));
    await using sentinel = await TestSentinel.start(port);
    await expect(join(`redis+sentinel://${sentinel.address}/main`)).rejects.toThrow(`:${port} is a replica`);
  });

  test.skipIf(withoutOpenssl)(
    "sentinels and the primary have their own passwords, with TLS and a database",
    async () => {
      await using server = await startDirectory();
      const { key, certificate, text } = selfSigned(server.folder);
      const files = [`tls-cert-file ${certificate}`, `tls-key-file ${key}`, `tls-ca-cert-file ${certificate}`];
      const port = await server.startOnPort("--tls-port", ...files.flatMap(line => `--${line}`.split(" ")));
      await server.command("ACL", "SETUSER", "node", "on", ">data", "~*", "&*", "+@all");
      const users = ["user default off", "user watcher on >a+b +sentinel|master +sentinel|get-master-addr-by-name"];
      await using sentinel = await TestSentinel.start(port, "port 0", "tls-port PORT", ...files, ...users);
      const url = `rediss+sentinel://node:data@${sentinel.address}/main/2`;
      const tls = { ca: text, client: { certFile: certificate, keyFile: key } };
      await using node = await join(`${url}?sentinel_username=watcher&sentinel_password=a+b`, { tls });
      expect(node.isAvailable).toBe(true);
      expect(await server.command("CLIENT", "LIST").then(String)).toMatch(/db=2 .*user=node/);
      await expect(join(url, { tls })).rejects.toThrow("Set sentinel_password");
      await expect(join(`${url}?sentinel_tls=false`, { tls })).rejects.toThrow("Set sentinel_tls=true");
    },
  );
});

// Other systems have only one loopback address.
describe.skipIf(withoutDirectory || process.platform !== "linux").concurrent("a host name", () => {
  /** Two servers with the same port, and a name that leads to the first. */
  async function twoServers() {
    const [first, second] = await Promise.all([startDirectory(), startDirectory()]);
    const port = await first.startOnPort("--port");
    await second.kill();
    await second.start(["--bind", "127.0.0.2", "--port", String(port)]);
    const dns = { addresses: ["127.0.0.1"], lookups: 0 };
    const resolve = async () => {
      dns.lookups++;
      return dns.addresses;
    };
    const joinWithName = async () => {
      const node = await join(`redis://directory.test:${port}`, { resolve });
      await node.publish("name", "ref");
      return node;
    };
    const dispose = async () => void (await Promise.all([first, second].map(server => server[Symbol.asyncDispose]())));
    return { first, second, port, dns, joinWithName, [Symbol.asyncDispose]: dispose };
  }

  test.each<[string, (server: DirectoryServer) => unknown]>([
    ["is killed", server => server.kill()],
    ["is frozen", server => server.freeze()],
    ["becomes a replica", server => server.command("REPLICAOF", "127.0.0.1", String(freePort()))],
    ["stays a primary", () => {}],
  ])("all connections follow it when the old server %s", async (_, fail) => {
    await using servers = await twoServers();
    await using node = await servers.joinWithName();
    const { ended } = await idleConnections(node);
    await fail(servers.first);
    servers.dns.addresses = ["127.0.0.2"];
    await ended;
    await arrivesAt(servers.second, node);
  });

  test.each<[string, (server: DirectoryServer) => unknown]>([
    ["dead", server => server.kill()],
    ["silent", server => server.freeze()],
    ["a replica", server => server.command("REPLICAOF", "127.0.0.1", String(freePort()))],
  ])("its next address is tried if the first is %s", async (_, fail) => {
    await using servers = await twoServers();
    servers.dns.addresses = ["127.0.0.1", "127.0.0.2"];
    await fail(servers.first);
    await using node = await servers.joinWithName();
    await arrivesAt(servers.second, node);
  });

  test.each([
    ["disappears", []],
    ["leads to a dead address", ["127.0.0.3"]],
    ["gains an address", ["127.0.0.2", "127.0.0.1"]],
  ])("working connections stay when it %s", async (_, addresses) => {
    await using servers = await twoServers();
    await using node = await servers.joinWithName();
    const connection = await node.openConnection();
    Object.assign(servers.dns, { addresses, lookups: 0 });
    await until(() => servers.dns.lookups >= 2);
    expect(connection.isOpen).toBe(true);
    connection.close();
  });

  test("working connections do not follow it back and forth", async () => {
    await using servers = await twoServers();
    await using node = await servers.joinWithName();
    servers.dns.addresses = ["127.0.0.2"];
    await arrivesAt(servers.second, node);
    const connection = await node.openConnection();
    Object.assign(servers.dns, { addresses: ["127.0.0.1"], lookups: 0 });
    await until(() => servers.dns.lookups >= 2);
    expect(connection.isOpen).toBe(true);
    connection.close();
  });

  test("the system resolves it by default", async () => {
    await using server = await startDirectory();
    await using node = await join(`redis://directory.localhost:${await server.startOnPort("--port")}`);
    expect(node.isAvailable).toBe(true);
  });

  test("a blocked command that is interrupted for another reason ends no connection", async () => {
    await using server = await startDirectory();
    await using node = await join(server.url);
    const connection = await node.openConnection();
    const id = String(await connection.command(["CLIENT", "ID"]));
    const blocking = connection.command(["BLPOP", "list", "0"], Infinity).catch(error => error);
    await until(async () => (await server.command("CLIENT", "UNBLOCK", id, "ERROR")) === 1);
    expect(await blocking).toMatchObject({ reply: "UNBLOCKED" });
    expect([connection.isOpen, node.isAvailable]).toEqual([true, true]);
    connection.close();
  });

  test("all connections end when their server becomes a replica, although the name stays", async () => {
    await using servers = await twoServers();
    await using node = await servers.joinWithName();
    const { ended } = await idleConnections(node);
    await servers.first.command("REPLICAOF", "127.0.0.1", String(freePort()));
    await ended;
    expect(node.isAvailable).toBe(false);
  });
});
