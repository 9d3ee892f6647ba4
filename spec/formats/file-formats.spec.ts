import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { findArrowPython, findPython } from "../../scripts/tools/python.ts";
import { fromArrow, loadArrow } from "../../src/formats/arrow.ts";
import { explainFormat, type OwnFormat } from "../../src/formats/file-formats.ts";
import { Tensor, toNpy } from "../../src/tensor/index.ts";
import { TestServer } from "../server/client.ts";
import { temporaryFolder } from "../support/program.ts";

const latin1 = (text: string) => Buffer.from(text, "latin1");
const explain = (bytes: Uint8Array, given: OwnFormat) => explainFormat(bytes, given, format => `use ${format}`);
const zip = (entry: string) => latin1(`PK\x03\x04${"\0".repeat(26)}${entry}\0\xff`);
const PARQUET = latin1("PAR1\x15\x04\x15\xff\0PAR1");

test.each([
  ["a Parquet file. Convert it, then use arrow: python", PARQUET],
  ["a .npz archive", zip("weights.npy")],
  ["an Excel workbook", zip("[Content_Types].xml\0xl/workbook.xml")],
  ["a ZIP archive. Unpack it first", zip("data.csv")],
  // The length of the header is also the signature of a pickle.
  ["a safetensors file", latin1('\x80\x02\0\0\0\0\0\0{"w":{"dtype":"F32"}}')],
  ["a Python pickle", latin1("\x80\x04\x95\x05\0\0\0")],
  ["compressed with gzip. Unpack it first: gzip -dc", Bun.gzipSync("{}")],
  ["compressed with zstd", Bun.zstdCompressSync("{}")],
  ["an HDF5 file", latin1("\x89HDF\r\n\x1a\n\0")],
  ["an SQLite database", latin1("SQLite format 3\0\x10\0")],
  ["a .npy file: use npy", toNpy(new Tensor(Float64Array.of(1), [1]))],
  ["a saved store: use save", latin1("plasmid save 1\n\x20\0\0\0")],
  ["probably UTF-16 without a byte-order mark", Buffer.from('{"a":1}', "utf16le")],
  ["probably CSV: use csv", Buffer.from('ORCID,name\r\n1,"Doe,\nJane"\r\n2,Roe\r\n')],
  ["probably CSV with semicolons", Buffer.from("Report\n\nid;price\n1;2,5\n2;3,5\n")],
  ["probably tab-separated", Buffer.from("\ufeffid\tname\n1\té\n", "utf16le")],
])("a file is recognised as %s", (name, bytes) => {
  for (const given of ["json", "jsonLines", "arrow", "encoded"] as const)
    expect(explain(bytes, given)).toStartWith(`it is ${name}`);
});

test("a malformed file of the given format is not mistaken for another format", () => {
  expect(explain(Buffer.from('{\n"a": 1,\n"b": 2,\n"c": 3,\n}'), "json")).toBeUndefined();
  expect(explain(Buffer.from("[1,2]\n[3,4]\n[5,\n"), "jsonLines")).toBeUndefined();
  expect(explain(latin1("\x93NUMPY\x01\0"), "npy")).toBeUndefined();
  expect(explain(latin1("name,city\nJos\xe9,K\xf6ln\n"), "text")).toBeUndefined();
  expect(explain(new Uint8Array(0), "arrow")).toBeUndefined();
});

describe("over HTTP", () => {
  let server: TestServer;
  beforeAll(async () => {
    server = await TestServer.start();
  });
  afterAll(() => server[Symbol.asyncDispose]());

  const PATH = "/v1/stores/main/objects/x?replace";
  const put = (type: string, body: Uint8Array | string) =>
    server.fetch(PATH, { method: "PUT", headers: { "content-type": type }, body });
  const errorOf = async (response: Response) => ((await response.json()) as { error: object }).error;

  test.each([
    "application/json",
    "text/plain",
    "application/x-npy",
    "application/vnd.apache.arrow.stream",
    "application/x-plasmid",
  ])("the error identifies a Parquet file of any size that is sent as %s", async type => {
    for (const padding of [0, 200_000]) {
      expect(await errorOf(await put(type, Buffer.concat([PARQUET, new Uint8Array(padding)])))).toMatchObject({
        code: "ERR_PLASMID_BODY",
        message: expect.stringContaining("Parquet file. Convert it, then send it as application/vnd.apache.arrow"),
      });
    }
  });

  test("the error also identifies the format of a body with an unknown media type", async () => {
    expect(await errorOf(await put("application/x-unknown", "{}\n{}\n"))).toMatchObject({
      code: "ERR_PLASMID_TYPE",
      message: expect.stringMatching(/it is JSON Lines.*send it as application\/x-ndjson/),
    });
  });

  test("CSV is still valid text, and anything is valid as bytes", async () => {
    expect((await put("text/plain", "a,b\n1,2\n")).ok).toBe(true);
    expect((await put("application/octet-stream", PARQUET)).ok).toBe(true);
  });

  test("JSON that is nested too deeply is refused with the limit", async () => {
    expect(await errorOf(await put("application/json", "[".repeat(12e6)))).toMatchObject({
      code: "ERR_PLASMID_BODY",
      message: expect.stringContaining("limit of 100000 levels"),
    });
  });
});

const python = findArrowPython() ?? findPython("pyarrow");

test.skipIf(python === undefined)("the suggested command converts Parquet", async () => {
  await loadArrow();
  using folder = temporaryFolder("convert");
  const table = 'pyarrow.table({"id": [1234567890123456789], "name": ["a;b"]})';
  const write = `import pyarrow, pyarrow.parquet; pyarrow.parquet.write_table(${table}, "t")`;
  const { stdout: bytes } = await Bun.$`${python} -c ${write} && cat t`.cwd(folder.path).quiet();
  await Bun.write(join(folder.path, "FILE"), bytes);
  const command = explain(bytes, "arrow")!.split("use arrow: python")[1];
  await Bun.$`sh -c ${`"$0"${command}`} ${python}`.cwd(folder.path).quiet();
  const rows = fromArrow(readFileSync(join(folder.path, "OUT.arrow"))).toArray();
  expect(rows).toEqual([{ id: 1234567890123456789n, name: "a;b" }]);
});
