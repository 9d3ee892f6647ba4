import { afterAll, beforeAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { connect } from "../../../src/rpc/connect.ts";
import type { Connection } from "../../../src/rpc/connection.ts";
import { scaled } from "../../support/long.ts";
import { until } from "../../support/until.ts";
import { AS_CLIENT, ServeProcess, TestFolder } from "../serve.ts";

const WRITER = { authorization: "Bearer only-known-to-the-writer" };

let folder: TestFolder;
let server: ServeProcess;
beforeAll(async () => {
  folder = new TestFolder();
  const tokens = join(folder.path, "tokens");
  writeFileSync(tokens, "write only-known-to-the-writer\nread only-known-to-the-reader\n", { mode: 0o600 });
  server = await ServeProcess.start(folder.path, [
    ...["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec", "tasks")],
    ...["--listen", "127.0.0.1:0", "--token-file", tokens, "--idle-timeout", "1"],
    // A server that waits for an upgraded connection never stops.
    ...["--shutdown-timeout", "3600"],
  ]);
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  folder[Symbol.dispose]();
});

function upgrade(headers: Record<string, string>, path = "/v1/stores/main/tasks"): Promise<Connection> {
  const port = Number(/http:\/\/127\.0\.0\.1:(\d+)/.exec(server.log)![1]);
  const dial = () => createConnection(port, "127.0.0.1");
  return connect(
    { path, dial, headers: { host: "localhost", ...AS_CLIENT, ...headers } },
    new AbortController().signal,
  );
}

test.each([
  ["no token", {}, "ERR_PLASMID_TOKEN"],
  ["a read token", { authorization: "Bearer only-known-to-the-reader" }, "ERR_PLASMID_TOKEN"],
  ["another host", { ...WRITER, host: "other.test" }, "ERR_PLASMID_HOST"],
  ["another origin", { ...WRITER, origin: "http://other.test" }, "ERR_PLASMID_ORIGIN"],
  ["another sharing number", { ...WRITER, "plasmid-release": "99 7.0.0 1" }, "ERR_PLASMID_VERSION"],
])("an upgrade with %s is refused", async (_, headers, code) => {
  await expect(upgrade(headers)).rejects.toMatchObject({ code });
});

test("a request for the same path without Upgrade is refused", async () => {
  const response = await server.fetch("/v1/stores/main/tasks", { method: "POST", headers: AS_CLIENT });
  expect([response.status, await response.text()]).toEqual([400, expect.stringContaining("Upgrade: plasmid-rpc")]);
});

test("an upgrade of an unknown path is refused", async () => {
  await expect(upgrade(WRITER, "/v1/none")).rejects.toMatchObject({ code: "ERR_PLASMID_ROUTE" });
});

test("an upgraded connection outlasts the idle timeout, and closes when the server stops", async () => {
  const connection = await upgrade(WRITER);
  let received = "";
  connection.read(chunk => (received += Buffer.from(chunk)));
  await until(() => received.includes('"workers":1'));
  // Bun has a timeout of its own, after 12 s.
  expect(await Promise.race([connection.closed, Bun.sleep(scaled(2500, 20_000)).then(() => "open")])).toBe("open");
  server.child.kill("SIGTERM");
  await connection.closed;
  expect(await server.child.exited).toBe(0);
}, 60_000);
