import { describe, expect, test } from "bun:test";
import { DirectoryUnavailableError } from "../../../src/base/errors.ts";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { prefixOf } from "../renewals.ts";
import { join, RENEWAL_MS, TIMEOUT_MS } from "./join.ts";

/** Calls until a call fails, and returns the error message. The first call may outlast a short failure. */
async function refusal(call: () => Promise<unknown>): Promise<string> {
  let error: unknown;
  await until(async () => {
    error = await call().then(
      () => undefined,
      error => error,
    );
    return error !== undefined;
  });
  expect(error).toBeInstanceOf(DirectoryUnavailableError);
  return (error as Error).message;
}

async function joinWithName(server: DirectoryServer): Promise<Directory> {
  const node = await join(server.url);
  await node.publish("name", "ref");
  return node;
}

describe.skipIf(withoutDirectory).concurrent("error replies of the directory server", () => {
  test("NOSCRIPT: the node sends the script again", async () => {
    await using server = await startDirectory();
    await using a = await joinWithName(server);
    await server.command("SCRIPT", "FLUSH");
    expect(await a.lookUp("name")).toBe("ref");
    await a.publish("other", "ref");
    expect(a.isAvailable).toBe(true);
  });

  test("READONLY: the node waits until the server is a primary", async () => {
    await using server = await startDirectory();
    await using a = await joinWithName(server);
    await using primary = await startDirectory();
    const port = await primary.startOnPort("--port");
    await server.command("REPLICAOF", "127.0.0.1", String(port));
    expect(await refusal(() => a.publish("new", "ref"))).toContain("is a replica, which accepts no writes (READONLY)");
    await server.command("REPLICAOF", "NO", "ONE");
    await until(() => a.isAvailable);
    expect(await a.lookUp("name")).toBe("ref");
  });

  test("LOADING: the node waits until the server has loaded its data", async () => {
    await using server = await startDirectory();
    await using a = await joinWithName(server);
    await server.command("EVAL", "for i = 1, 2000 do redis.call('SET', 'other:' .. i, i) end", "0");
    await server.command("SAVE");
    await server.kill();
    // The server sleeps for each key, and serves clients after each kilobyte.
    await server.start(["--key-load-delay", "2000", "--loading-process-events-interval-bytes", "1024"]);
    expect(await refusal(() => a.lookUp("name"))).toContain("is still loading its data (LOADING)");
    await until(() => a.isAvailable);
    expect(await a.lookUp("name")).toBe("ref");
  });

  test("OOM: a full server refuses new names, but the node stays registered", async () => {
    await using server = await startDirectory();
    await using a = await joinWithName(server);
    await server.command("CONFIG", "SET", "maxmemory", "1");
    expect(await refusal(() => a.publish("new", "ref"))).toContain("has reached its maxmemory (OOM)");
    a.update({ used: 1 });
    await Bun.sleep(TIMEOUT_MS + 2 * RENEWAL_MS);
    expect(a.isAvailable).toBe(true);
    expect(await a.lookUp("name")).toBe("ref");
    await server.command("CONFIG", "SET", "maxmemory", "0");
    await a.publish("new", "ref");
  });

  test("WRONGTYPE: the error says that another program uses the keys", async () => {
    await using server = await startDirectory();
    await using a = await joinWithName(server);
    await server.command("SET", `${prefixOf("tests")}nodes`, "x");
    expect(await refusal(() => a.lookUp("name"))).toContain("has unrelated keys under this cluster's prefix");
    await server.command("DEL", `${prefixOf("tests")}nodes`);
    await until(() => a.isAvailable);
    expect(await a.lookUp("name")).toBe("ref");
  });

  test("NOAUTH and WRONGPASS: the error explains the cause and contains no password", async () => {
    await using server = await startDirectory();
    await using a = await joinWithName(server);
    const port = await server.startOnPort("--port");
    await until(async () => (await a.lookUp("name")) === "ref");
    await server.command("CONFIG", "SET", "requirepass", "right");
    const url = (password: string) => `redis://${password}127.0.0.1:${port}`;
    expect(await refusal(() => join(url("")))).toContain("needs a user and a password in its URL (NOAUTH)");
    const error = await join(url("default:secret@")).catch(error => error);
    expect(error.message).toContain("rejected the user or password in its URL (WRONGPASS)");
    expect(Bun.inspect(error)).not.toContain("secret");
    await using b = await join(url("default:right@"));
    expect(await b.lookUp("name")).toBe("ref");
    expect(Bun.inspect(b, { depth: 9 })).not.toContain("right");
  });
});
