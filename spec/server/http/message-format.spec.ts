import { expect, test } from "bun:test";
import { decode } from "../../../src/codec/index.ts";
import { formatOf } from "../../../src/codec/wire/header.ts";
import { bodyOf } from "../../../src/server/http/response-formats.ts";

// A Set keeps the value from being sent as JSON.
const value = new Set(Array.from({ length: 20 }, (_, id) => ({ id, kind: "a repeated string".repeat(8) })));

test.each([
  [undefined, 1],
  ["*/*", 1],
  ["application/x-plasmid", 1],
  ["application/x-plasmid; format=1", 1],
  ["application/x-plasmid; format=new", 1],
  ["application/x-plasmid; format=2; q=0, */*", undefined],
  ["application/json; format=2, application/x-plasmid", 1],
  ["application/x-plasmid;format=2", 2],
  ['Application/X-Plasmid; Format="2"', 2],
  ["application/x-plasmid; format=3", 2],
  ["application/json; q=0.5, application/x-plasmid; format=2", 2],
])("Accept: %s gets message format %p", async (accept, format) => {
  const { type, bytes } = await bodyOf(value, accept);
  if (format === undefined) return expect(type).toBe("application/json");
  const message = Buffer.concat([bytes].flat());
  expect([type, formatOf(message), decode(message)]).toEqual(["application/x-plasmid", format, value]);
});
