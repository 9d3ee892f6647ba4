import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { version } from "../../../package.json";
import { formatOf } from "../../../src/codec/wire/header.ts";
import { SharedSet } from "../../../src/collections/index.ts";
import type { EncodedValue } from "../../../src/object/item.ts";
import { openMessages } from "../../../src/store/store.ts";
import { run } from "../../cli/plasmid.ts";
import { cleanUpAfterEach, directory, freshStore } from "../../store/fresh.ts";
import { TestServer } from "../client.ts";

cleanUpAfterEach();

/** Takes the layout and the format from what this build writes, rather than from the constants that it reports. */
function actual(): { version: string; layout: number; sharing: number; messageFormat: number } {
  const store = freshStore({ capacity: "1MiB", maxObjects: 64 });
  const { name } = store;
  using messages = openMessages(name, { directory });
  store.put(SharedSet.from([["an array key"]]), { name: "set" });
  const { inband } = messages.peek("set") as EncodedValue;
  const file = readFileSync(join(directory, `${encodeURIComponent(name)}.plasmid`));
  return { version, layout: file.readUInt16LE(8), sharing: file.readUInt16LE(10), messageFormat: formatOf(inband) };
}

test("plasmid --version prints the version alone to stdout, and the layout and message format to stderr", async () => {
  const { layout, sharing, messageFormat } = actual();
  const err = `store layout ${layout}, sharing number ${sharing}, message format ${messageFormat}\n`;
  expect(await run(["--version"])).toEqual({ code: 0, out: `${version}\n`, err });
});

test.each(["--version --json", "--json -v"])("plasmid %s prints the version, layout and format as JSON", async line => {
  expect(await run(line.split(" "))).toEqual({ code: 0, out: `${JSON.stringify(actual())}\n`, err: "" });
});

test("/healthz and /metrics report the version, layout and message format, and OpenAPI the version", async () => {
  const expected = actual();
  await using server = await TestServer.start();
  expect(await (await server.fetch("/healthz")).json()).toEqual({ status: "ok", pid: process.pid, ...expected });
  expect(await (await server.fetch("/metrics")).text()).toContain(
    `\nplasmid_build_info{version="${version}",layout="${expected.layout}",message_format="${expected.messageFormat}"} 1\n`,
  );
  expect(await (await server.fetch("/v1/openapi.json")).json()).toMatchObject({ info: { version } });
});
