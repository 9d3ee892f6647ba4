import { expect, test } from "bun:test";
import { parseDirectoryUrl } from "../../../src/cluster/directory/url.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import fc from "../../support/fast-check.ts";
import { join } from "./join.ts";

test.each([
  ["redis://host", { host: "host", port: 6379, database: 0, isEncrypted: false, credentials: "" }],
  ["valkey://u:p@ss@host:1/2", { host: "host", port: 1, database: 2, credentials: "u:p@ss@" }],
  ["valkeys://[::1]?db=3", { host: "::1", isEncrypted: true, database: 3, label: "the directory at [::1]" }],
  ["rediss://host/3?db=3", { isEncrypted: true, database: 3 }],
  ["redis+unix:///run/a@b.sock?db=3", { host: "/run/a@b.sock", database: 3, label: "the directory at /run/a@b.sock" }],
  ["valkey+unix://:p@/run/s", { host: "/run/s", credentials: ":p@", label: "the directory at /run/s" }],
  ["redis:///1", { host: "localhost", database: 1 }],
])("%s names a server", (url, server) =>
  expect(parseDirectoryUrl(url)).toEqual({ server: expect.objectContaining(server) }),
);

test.each([
  "rediss+sentinel://u:p@one,[::1]:2/main/3?sentinel_username=s&sentinel_password=a+b%26",
  "valkeys+sentinel://u:p@one,[::1]:2/main?db=3&sentinel_username=s&sentinel_password=a%2Bb%26",
  "rediss-sentinel://u:p@one,[::1]:2/3?sentinel_username=s&sentinel_password=a+b%26#main",
  "rediss-sentinel://u:p@one,[::1]:2/3?sentinel_username=s&sentinel_password=a+b%26&sentinelMasterId=main",
])("%s names sentinels", url => {
  const access = { credentials: "s:a%2Bb%26@", isEncrypted: true, database: 0 };
  expect(parseDirectoryUrl(url)).toMatchObject({
    sentinels: [
      { host: "one", port: 26379, ...access },
      { host: "::1", port: 2, ...access },
    ],
    primaryName: "main",
    primaryAccess: { credentials: "u:p@", isEncrypted: true, database: 3 },
  });
});

test.each([
  ["http://host", "is not a Redis URL"],
  ["redis:6380", "is not a Redis URL"],
  ["redis://host?db=1&family=4&ssl", "unknown query parameters (family, ssl)"],
  ["redis://host:99999", "invalid host or port"],
  ["redis://one,two", "For Sentinel, write"],
  ["redis://host/1?db=2", "two different databases"],
  ["redis://host?db=1&db=2", "two different databases"],
  ["redis://host?db=", "not a number"],
  ["redis://host?db=-1", "not a number"],
  ["redis://host/first", "not a number"],
  ["redis+sentinel://one", "does not name one primary"],
  ["redis+sentinel://one,/main", "invalid host or port"],
  ["redis+sentinel://one/main?sentinel_tls=maybe", "Use true or false"],
  ["redis+sentinel://one/main?timeout=1", "unknown query parameters (timeout)"],
])("%s is refused", (url, message) => expect(() => parseDirectoryUrl(url)).toThrow(message));

test("no error or label contains a part of a password that is not percent-encoded", async () => {
  const password = fc.string({ unit: fc.constantFrom(..."ZZ1@:/#?%=&,") });
  const place = fc.constantFrom(
    "redis://user:$@host/0",
    "redis://host?password=$",
    "redis+unix://:$@/run/s",
    "redis+sentinel://user:$@one,two/main",
    "redis+sentinel://one/main?sentinel_password=$",
  );
  const shown = (url: string) => {
    try {
      const parsed = parseDirectoryUrl(url);
      return "server" in parsed ? parsed.server.label : parsed.sentinels.map(({ label }) => label);
    } catch (error) {
      expect(error).toMatchObject({ code: "ERR_PLASMID_INVALID" });
      return Bun.inspect((error as Error).message);
    }
  };
  await fc.assert(
    fc.property(password, place, (password, place) => {
      expect(String(shown(place.replace("$", () => password)))).not.toContain("Z");
    }),
    { numRuns: 2000 },
  );
});

test.skipIf(withoutDirectory)("a node uses the database and the password of its URL", async () => {
  await using server = await startDirectory();
  const port = await server.startOnPort("--port");
  await server.command("ACL", "SETUSER", "u", "on", ">p@ss/%", "~*", "&*", "+@all");
  await using a = await join(`valkey://u:p@ss%2F%25@127.0.0.1:${port}?db=3`);
  await using b = await join(`redis+unix://u:p%40ss%2F%25@${server.socket}?db=3`);
  await a.publish("name", "ref");
  expect(await b.lookUp("name")).toBe("ref");
  expect(String(await server.command("INFO", "keyspace")).match(/db\d+/g)).toEqual(["db3"]);
});
