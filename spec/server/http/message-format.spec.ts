import { expect, test } from "bun:test";
import { decode } from "../../../src/codec/index.ts";
import { formatOf } from "../../../src/codec/wire/header.ts";
import { bodyOf } from "../../../src/server/http/response-formats.ts";

// A Set keeps the value from being sent as JSON.
const value = new Set(Array.from({ length: 20 }, (_, id) => ({ id, kind: "a repeated string".repeat(8) })));

test.each([
  [undefined, true],
  ["*/*", true],
  ["application/x-plasmid", true],
  ["application/x-plasmid; format=2; q=0, */*", false],
  ["application/json; format=2, application/x-plasmid", true],
  ["application/x-plasmid;format=2", true],
  ['Application/X-Plasmid; Format="2"', true],
  ["application/x-plasmid; format=3", true],
  ["application/json; q=0.5, application/x-plasmid; format=2", true],
])("Accept: %s gets a message in format 2: %p", async (accept, isMessage) => {
  const { type, bytes } = await bodyOf(value, accept);
  if (!isMessage) return expect(type).toBe("application/json");
  const message = Buffer.concat([bytes].flat());
  expect([type, formatOf(message), decode(message)]).toEqual(["application/x-plasmid", 2, value]);
});
