/** `--base-path` without a proxy. spec/deploy/nginx.spec.ts tests it behind one. */
import { expect, test } from "bun:test";
import { TestServer } from "../client.ts";
import { TestFolder } from "../serve.ts";

const OBJECT = "/v1/stores/main/objects/a%2Fb";

test("routes answer with and without the prefix, and the URLs in responses have it", async () => {
  await using server = await TestServer.start({ "base-path": "/tools/plasmid/" });
  const send = (line: string) =>
    server.exchange(`${line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: 0\r\nConnection: close\r\n\r\n`);
  for (const start of ["", "/tools/plasmid", "http://localhost/tools/plasmid"]) {
    expect(await send(`PUT ${start}${OBJECT}?replace`)).toContain(`location: /tools/plasmid${OBJECT}\r\n`);
    expect(await send(`GET ${start}/v1/openapi.json`)).toContain('"servers":[{"url":"/tools/plasmid"}]');
    expect(await send(`GET ${start}/`)).toContain("<!doctype html>");
  }
  expect(await send("GET /tools/plasmid")).toMatch(/^HTTP\/1.1 308 .*location: \/tools\/plasmid\/\r\n/s);
  expect(await send("GET /tools/plasmid?a=1")).toMatch(/^HTTP\/1.1 308 .*location: \/tools\/plasmid\/\?a=1\r\n/s);
  expect(await send("GET /tools/plasmidhealthz")).toStartWith("HTTP/1.1 404 ");
});

test.each(["plasmid", "//host", "/a b", "/a/../b", "/a?b", "/v1", "/metrics/plasmid"])(
  "the prefix %s is refused",
  async prefix => {
    using folder = new TestFolder();
    await expect(TestServer.start({ directory: folder.path, "base-path": prefix })).rejects.toThrow("base-path");
  },
);
