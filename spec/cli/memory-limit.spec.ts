import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { chunksIn, openInput } from "../../src/formats/chunks.ts";
import { readCollection } from "../../src/formats/read-collection.ts";
import { START, wordOf } from "../../src/snapshot/format/save-format.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { node, output, run } from "./plasmid.ts";

cleanUpAfterEach();

const LIMIT = "needs more memory than the limit of 24 times its decompressed size";
const STRICT = ["--max-expansion", "24"];
const refused = { code: 1, out: "", err: expect.stringContaining(LIMIT) };

/** A MessagePack array of empty maps, each of which takes 70 times its size. */
function emptyMaps(count: number): Uint8Array {
  const message = Buffer.alloc(5 + count, 0x80);
  message[0] = 0xdd;
  message.writeUint32BE(count, 1);
  return message;
}

test("put refuses input at the limit that --max-expansion sets", async () => {
  const store = freshStore({ capacity: "16MiB" });
  const put = ["put", "a", "--store", store.name, ...STRICT];
  const record = `[[${Array(100_000).fill('{"\\u003999":0}')}]]`;
  expect(await run([...put, "--encoded"], Bun.gzipSync(emptyMaps(4_000_000) as Uint8Array<ArrayBuffer>))).toEqual(
    refused,
  );
  // Only JavaScriptCore allocates all elements below an index.
  if (!node) expect(await run([...put, "--as", "list"], record)).toEqual(refused);
  expect(store.find("a")).toBeUndefined();
  await output([...put, "--encoded", "--max-expansion", "1000"], emptyMaps(2_000_000));
});

test("by default, put accepts word counts, which take 35 times their size, and short lines", async () => {
  const store = freshStore({ capacity: "16MiB" });
  const put = ["put", "a", "--replace", "--store", store.name];
  const countsOf = (i: number) =>
    Array.from({ length: 20 }, (_, j) => `"w${((i + j * 2477) % 50_000).toString(36)}":1`);
  await output([...put, "--json"], `[${Array.from({ length: 30_000 }, (_, i) => `{${countsOf(i)}}`)}]`);
  await output([...put, "--json-lines"], '{"id":"s1","n":1,"t":["a"]}\n'.repeat(200_000));
  expect(store.peek("a")).toHaveLength(200_000);
});

test("a row of 30 MB is refused for its width, within 128 MiB", async () => {
  const put = ["put", "a", "--csv", "--store", freshStore().name, "--max-expansion", "1"];
  for (const [header, cause] of [
    ["a,b\n", "line 2: the row has more than the limit of 1048576 cells"],
    ["", "more than the limit of 1048576 cells"],
  ] as const)
    expect((await run(put, Bun.gzipSync(header + "12,".repeat(10_000_000)))).err).toContain(cause);
});

test("the keys of an object that becomes a map raise the limit", async () => {
  let counted = 0;
  const request = { as: "map", sorted: false, onDecompress: (bytes: number) => (counted += bytes) };
  await readCollection(await openInput(chunksIn(Buffer.from('{"a":1,"b":2}'))), request as never);
  expect(counted).toBe(16);
});

test("load refuses a file or pipe whose header exceeds the memory limit", async () => {
  using folder = temporaryFolder("save");
  const header = emptyMaps(8_000_000);
  const save = Buffer.concat([START, wordOf(header.length), header]);
  const file = join(folder.path, "main.save");
  writeFileSync(file, save);
  expect([await run(["load", file, ...STRICT]), await run(["load", "-", ...STRICT], save)]).toEqual([refused, refused]);
});
