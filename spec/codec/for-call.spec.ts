import { expect, test } from "bun:test";
import { decode, Encoder, encode } from "../../src/codec/index.ts";
import { inspectorOf } from "../../src/store/access.ts";
import { Pool } from "../../src/tasks/index.ts";
import { cleanUpAfterEach, directory, freshName } from "../store/fresh.ts";
import { performer } from "../tasks/inline-tasks.ts";

cleanUpAfterEach();

const forCall = Object.assign(new Encoder(), { isForCall: true });
const isWide = (bytes: Uint8Array, text: string) => Buffer.from(bytes).includes(Buffer.from(text, "utf16le"));
const records = (count: number) =>
  Array.from({ length: count }, (_, i) => Object.fromEntries(Array.from("abcdefgh", key => [key, i + 0.5])));

test("a long string is UTF-16 only in a call, and never if it is ASCII or huge", () => {
  const texts = ["名".repeat(1024), "名".repeat(1023), "a".repeat(1024), "名".repeat(2 ** 20 + 1)];
  expect(texts.map(text => isWide(forCall.encode(text), text))).toEqual([true, false, false, false]);
  expect(isWide(encode(texts[0]), texts[0]!)).toBe(false);
});

test.each(["a", "é", "名", "😀", "\ufeff名", "名\ud800"])("a long string of %j survives in every position", unit => {
  const text = unit.repeat(1500);
  const value = [text, { [text]: text, again: text }, new Map([[text, 1]]), Symbol.for(text), Array(20).fill(text)];
  const bytes = forCall.encode(value);
  expect(decode(bytes)).toEqual(value);
  const target = new Uint8Array(bytes.length + 100).subarray(1);
  expect(target.subarray(0, forCall.encodeInto(value, target))).toEqual(bytes);
  expect(forCall.encodeInto(text, target.subarray(0, 1000))).toBe(-1);
});

test("records are packed only if that saves time", () => {
  const lists = [records(127), records(128)];
  expect(lists.map(list => Buffer.compare(forCall.encode(list), encode(list)) === 0)).toEqual([false, true]);
  expect(lists.map(list => decode(forCall.encode(list)))).toEqual(lists);
});

test("a result is stored that way and stays readable, and a put is not", async () => {
  await using pool = await Pool.open(freshName(), { workers: 1, capacity: "32MiB", lifetime: "last-close", directory });
  const payload = { text: "名".repeat(50_000), rows: records(100) };
  const result = performer.submit({ payload });
  expect(await pool.get(result)).toEqual([payload, ""]);
  const sizes = [result, pool.store.put(payload)].map(ref => inspectorOf(pool.store).objectInfo(ref)!.bytes);
  expect(sizes.map(bytes => bytes < 150_000)).toEqual([true, false]);
});
