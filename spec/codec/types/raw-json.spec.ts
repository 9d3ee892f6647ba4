import { expect, test } from "bun:test";
import { encodableError } from "../../../src/codec/encodable-error.ts";
import { DecodeError, decode, encode, explain } from "../../../src/codec/index.ts";
import { rawJSON } from "../../../src/codec/types/raw-json.ts";
import { SharedList } from "../../../src/collections/index.ts";
import { toJson } from "../../../src/formats/to-json.ts";
import { cleanUpAfterEach as destroyCachesAfterEach, freshCache } from "../../cache/caches.ts";
import { cleanUpAfterEach, freshStore } from "../../store/fresh.ts";

cleanUpAfterEach();
destroyCachesAfterEach();

const TEXT = '[{"id":12345678901234567890},"\\u0041",1.10,{"rawJSON":"1"}]';
const value = () => [
  { id: rawJSON("12345678901234567890") },
  rawJSON('"\\u0041"'),
  rawJSON("1.10"),
  Object.freeze({ __proto__: null, rawJSON: "1" }),
];

test("raw JSON is preserved by every route, and an object that looks like it stays an object", () => {
  const store = freshStore();
  store.put(value(), { name: "v" });
  const current = store.current("v");
  const reads = [decode(encode(value())), store.peek("v"), current.value, SharedList.from(value())];
  reads.push(...(decode(encode(Array.from({ length: 100 }, value))) as unknown[]));
  reads.push(Reflect.get(decode(encode(encodableError({ value: value(), callback() {} }))) as object, "value"));
  for (const decoded of ["fresh", "shared"] as const) {
    const cache = freshCache({ decoded });
    cache.set("v", value());
    for (let i = 0; i < 40; i++) reads.push(cache.get("v"));
  }
  expect(new Set(reads.map(read => JSON.stringify(read)))).toEqual(new Set([TEXT]));
});

test("raw JSON is exported as its text, and has a label", () => {
  expect(toJson(value())).toBe(TEXT);
  expect(String(explain(value()))).toContain("raw JSON");
});

test("raw JSON is refused in standard MessagePack, and if it is invalid", () => {
  expect(() => encode(value(), { standard: true })).toThrow("raw JSON");
  expect(() => decode(Uint8Array.fromHex("c9000000043891a27b7d"))).toThrow(DecodeError);
});
