import { expect, test } from "bun:test";
import { chmodSync, existsSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { tableFromIPC } from "apache-arrow";
import { SharedMap } from "../../src/collections/index.ts";
import { fromArrow, loadArrow } from "../../src/formats/arrow.ts";
import { fromNpy, Tensor, toNpy } from "../../src/tensor/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { output, precompileProgram, run } from "./plasmid.ts";

cleanUpAfterEach();
precompileProgram();

await loadArrow();
const table = fromArrow(readFileSync(join(import.meta.dir, "../formats/output/join.arrows")));
const ROW = '{"id":1,"v":"x","id_1":1,"v_1":"y"}';

/** Returns a function that puts a value and gets it into a file. */
function getter() {
  const store = freshStore();
  return async (value: unknown, file: string, ...options: string[]) => {
    using folder = temporaryFolder("get");
    const path = join(folder.path, file);
    store.put(value, { name: "value", replace: true });
    const { code, err } = await run(["get", "value", "-o", path, ...options, "--store", store.name]);
    return { code, err, bytes: existsSync(path) ? readFileSync(path) : undefined };
  };
}

test("get -o converts a value to the format that the file extension implies", async () => {
  const get = getter();
  for (const [array, file] of [
    [Float32Array.of(1, 2), "v.npy"],
    [Uint8Array.of(65, 66), "V.NPY"],
  ] as const)
    expect(fromNpy((await get(array, file)).bytes!)).toEqual(new Tensor(array, [2]));
  for (const [value, file, text] of [
    [Float32Array.of(1, 2), "v.json", "[1,2]\n"],
    [Uint8Array.of(1, 2), "v.json", "[1,2]\n"],
    ["text", "v.json", '"text"\n'],
    [table, "v.json", `[${ROW}]\n`],
    [table, "v.ndjson", `${ROW}\n`],
    [[[1, 2], { id: 2n ** 64n }], "v.jsonl", '[1,2]\n{"id":18446744073709551616}\n'],
    [{ a: [1, 2] }, "v.jsonl", '{"a":[1,2]}\n'],
    [[], "v.jsonl", ""],
    [{ a: 1 }, "v.txt", '{"a":1}\n'],
  ] as const)
    expect(await get(value, file)).toEqual({ code: 0, err: "", bytes: Buffer.from(text) });
  for (const [isFile, file, ...options] of [
    [true, "v.arrow"],
    [true, "v.feather", "--arrow"],
    [false, "v.arrows"],
    [false, "v.arrow", "--arrow"],
  ] as const) {
    const bytes = (await get(table, file, ...options)).bytes!;
    expect([bytes.toString("latin1", 0, 6) === "ARROW1", tableFromIPC(bytes).numCols]).toEqual([isFile, 4]);
  }
}, 30_000);

test("get -o leaves the contents of files unchanged", async () => {
  const get = getter();
  for (const [value, file, ...options] of [
    [toNpy(new Tensor(Int8Array.of(1), [1])), "v.npy"],
    [Buffer.from('{ "a": 1, }\r\n'), "v.json"],
    [Buffer.from("\ufeff[1]", "utf16le"), "v.json"],
    [Buffer.from("PAR1\0"), "v.parquet"],
    ['{ "a": 1 }', "v.json"],
    ["a,b\n", "v.csv"],
    [Uint8Array.of(1, 2), "v.npy", "--raw"],
  ] as const)
    expect(await get(value, file, ...options)).toEqual({ code: 0, err: "", bytes: Buffer.from(value as string) });
  for (const file of ["v.feather", "v.json"]) {
    const err = expect.stringMatching(/do not look like .* add --raw/);
    expect(await get(Buffer.from("other"), file)).toEqual({ code: 1, err, bytes: undefined });
  }
}, 30_000);

test("get -o writes JSON that loses data only if an option asks for JSON", async () => {
  const get = getter();
  for (const [value, file, option, text] of [
    [{ a: Number.NaN }, "v.json", "--json", '{"a":null}\n'],
    [SharedMap.from({ a: [Infinity] }), "v.json", "--json", '{"a":[null]}\n'],
    [[1, undefined], "v.jsonl", "--json-lines", "1\nnull\n"],
  ] as const) {
    expect(await get(value, file)).toEqual({ code: 1, err: expect.stringContaining(option), bytes: undefined });
    expect(await get(value, file, option)).toEqual({ code: 0, err: "", bytes: Buffer.from(text) });
  }
}, 30_000);

test("get -o creates a private file, and keeps the mode of an existing one", async () => {
  using folder = temporaryFolder("get");
  const [store, file] = [freshStore(), join(folder.path, "secret")];
  store.put("token", { name: "secret" });
  const modeAfterGet = async () => {
    await output(["get", "secret", "-o", file, "--store", store.name]);
    return statSync(file).mode & 0o777;
  };
  expect(await modeAfterGet()).toBe(0o600);
  chmodSync(file, 0o644);
  expect(await modeAfterGet()).toBe(0o644);
}, 30_000);

test("get -o refuses to write a format that does not match the file extension", async () => {
  const get = getter();
  for (const [value, extension] of [
    [table, ".parquet"],
    [table, ".npy"],
    [[{ a: 1 }], ".csv"],
    [Float64Array.of(1), ".npz"],
    [Float64Array.of(1), ".txt"],
    [Float64Array.of(1), ".arrow"],
    ["text", ".gz"],
  ] as const) {
    const err = expect.stringContaining(`a ${extension} file: use`);
    expect(await get(value, `v${extension}`)).toEqual({ code: 1, err, bytes: undefined });
  }
}, 30_000);

test("get writes large integers as numbers with all their digits", async () => {
  const store = freshStore();
  store.put({ id: 1234567890123456789n, double: 2 ** 60 }, { name: "value" });
  for (const options of [[], ["--json"]]) {
    const text = await output(["get", "value", ...options, "--store", store.name]);
    expect(text).toBe('{"id":1234567890123456789,"double":1.152921504606847e+18}\n');
  }
});
