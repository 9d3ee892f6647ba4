import { expect, test } from "bun:test";
import { processCommand } from "../src/base/system/procfs.ts";
import { hidePassword } from "../src/base/text/hide-password.ts";
import { Connector } from "../src/cluster/directory/connector.ts";
import { collectSettings, printSettings, resolveSettings, shownSettings } from "../src/server/settings/resolve.ts";
import fc from "./support/fast-check.ts";

test.each([
  ["redis://host:6379/0", "redis://host:6379/0"],
  ["redis://user:p@ss@host:6379/0", "redis://user:***@host:6379/0"],
  ["rediss://:a/b#c?d %:e@[::1]:6379", "rediss://:***@[::1]:6379"],
  ["redis://secret@host", "redis://***@host"],
  ["redis://host/0?password=secret", "redis://host/0?***"],
  ["redis://host/0?password=sec@ret", "redis://***"],
  ["redis+unix:///run/redis@1.sock?password=a@b", "redis+unix:///run/redis@1.sock?***"],
  ["redis+unix://:secret@/run/redis.sock", "redis+unix://:***@/run/redis.sock"],
  ["user:secret@host", "user:***@host"],
])("%s is shown as %s", (url, shown) => expect(hidePassword(url)).toBe(shown));

test("no part of a password is in the printed settings", async () => {
  const password = fc.string({ unit: fc.constantFrom(..."Z@:/#?%= &\n\\\"'") });
  const place = fc.constantFrom(
    "redis://user:$@host/0",
    "rediss://:$@host",
    "redis://host?password=$",
    "redis::$@host",
    "valkeys://:$@host",
    "redis-sentinel://:$@one,two#main",
    "rediss+sentinel://user:$@one,two/main?sentinel_password=$",
  );
  await fc.assert(
    fc.property(password, place, (password, place) => {
      const cluster = place.replaceAll("$", () => password);
      const given = collectSettings({ cluster, stores: [cluster] }, undefined, {});
      expect(printSettings(given) + JSON.stringify(shownSettings(given))).not.toContain("Z");
    }),
    { numRuns: 500 },
  );
});

test("a setting of the wrong type is not quoted with its password", () => {
  const resolve = (cluster: unknown) => () => resolveSettings(collectSettings({ cluster }, undefined, {}));
  expect(resolve(["redis://:secret@host"])).toThrow('is ["redis://:***@host"]: expected a string');
  expect(resolve({ password: "secret" })).toThrow("is a table: expected a string");
});

test("an error about the directory URL leaks no part of a password that is parsed as the host", async () => {
  using listener = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data: socket => void socket.end() } });
  const url = `redis://:p@127.0.0.1:${listener.port}#rest@directory:6379`;
  await expect(new Connector({ url }, "").open()).rejects.toThrow("directory at directory:6379 ");
});

test("the command lines that the server and the CLI show have no passwords of URLs", async () => {
  const urls = [
    "redis://user:hunter2@host/0",
    "--cluster=redis+sentinel://a,b/main?sentinel_password=hunter2",
    "postgres://u:hunter2@db",
  ];
  await using child = Bun.spawn([
    process.execPath,
    "-e",
    "console.log(1); setInterval(() => {}, 1000)",
    "plain",
    ...urls,
  ]);
  await child.stdout.getReader().read();
  expect(processCommand({ pid: child.pid })).toEndWith(
    "plain redis://user:***@host/0 --cluster=redis+sentinel://a,b/main?*** postgres://u:***@db",
  );
});
