import { afterAll, expect } from "bun:test";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { root } from "../../scripts/paths.ts";
import { tableOf, useArrow } from "../../src/arrow/index.ts";
import { fromArrow, loadArrow, StoredStream, toArrow } from "../../src/formats/arrow.ts";
import { Store } from "../../src/index.ts";
import { fileOf } from "../arrow/support.ts";
import { output } from "../cli/plasmid.ts";
import { TestServer } from "../server/client.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { temporaryFolder } from "../support/program.ts";
import { INTERRUPTING } from "./calls.ts";
import { arrowTest, pythonTest, runPython, startPython, WITH_ARROW } from "./python.ts";

cleanUpAfterEach();
removeFoldersAfterEach();
afterAll(() => useArrow(flechette, { useBigInt: true, useDate: true }));

const IMPORTS = `
sys.dont_write_bytecode = True
sys.path.append(${JSON.stringify(import.meta.dir)})
import pyarrow as pa
from arrow_tables import *
`;
const OPEN = `${IMPORTS}store = Store.open(name)\n`;

/** A value that is stored as a table of these parts, whether they are valid or not. */
function stored(field: object, length: number, column: object): object {
  const schema = { fields: [{ name: "x", nullable: true, ...field }] };
  const batches = [{ length, columns: [{ length, nullCount: 0, ...column }] }];
  return { [Symbol.for("plasmid.reduce")]: () => [tableOf, [schema, batches]] };
}

arrowTest("tables of every type round-trip from Python through both JavaScript Arrow libraries", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const program = `${OPEN}
import json
tables = of_pyarrow()
def differs(key, suffix):
    table = store.get(key + suffix)
    return not (type(table) is pa.Table and table.equals(tables[key], check_metadata=True))
for key, table in tables.items():
    store.put(table, name=key, pin=True)
say(json.dumps(list(tables)))
say([key for key in tables if differs(key, "")])
input()
for suffix in ["/flechette", "/apache"]:
    say([key for key in tables if key + suffix in store and differs(key, suffix)])
say([is_mapped(store.get("large" + suffix)) for suffix in ["", "/flechette", "/apache"]])
`;
  const child = startPython(program, store.name, WITH_ARROW);
  const names = JSON.parse(await child.line()) as string[];
  expect(await child.line()).toBe("[]");
  for (const [suffix, library] of Object.entries({ flechette, apache: arrow })) {
    useArrow(library);
    for (const name of names) {
      if (library === arrow && /^(run_end|list_view|large_list_view)/.test(name)) continue; // it lacks these types
      store.put(store.peek(name), { name: `${name}/${suffix}`, pin: true });
    }
  }
  child.send("");
  expect([await child.line(), await child.line(), await child.line()]).toEqual(["[]", "[]", "[True, True, True]"]);
  expect(await child.exited).toBe(0);
});

arrowTest("pandas, polars, DuckDB and pyarrow objects become tables for Python, Bun and the CLI", async () => {
  const store = freshStore();
  const program = `${OPEN}
values = of_other_libraries()
for key, (value, rows) in values.items():
    table = store.get(store.put(value, name=key, pin=True))
    assert table.to_pylist() == rows, (key, table.to_pylist())
frame, series = values["pandas"][0], values["pandas Series"][0]
say([store.get("pandas").to_pandas().equals(frame), store.get("pandas Series").to_pandas()["id"].equals(series)])
large, shared = of_pyarrow()["large"], [1]
value = {"tables": [frame, large, frame, large[5:]], "array": np.arange(9000), "ref": store.put(7), "last": [shared, shared]}
back = store.get(store.put(value, name="nested", pin=True))
say([back["tables"][0] is back["tables"][2], back["tables"][3] == large[5:], int(back["array"][-1]), store.get(back["ref"])])
`;
  expect(await runPython(program, store.name, WITH_ARROW)).toBe("[True, True]\n[True, True, 8999, 7]");
  for (const library of [arrow, flechette]) {
    useArrow(library, { useBigInt: true });
    for (const name of ["pandas", "polars", "DuckDB"]) {
      expect(store.peek<arrow.Table>(name)!.getChild("id")!.get(0)).toBe(2n ** 60n + 1n);
    }
    const { tables, last } = store.peek<{ tables: arrow.Table[]; last: unknown[] }>("nested")!;
    expect([tables.map(table => table.numRows), last[0] === last[1]]).toEqual([[2, 20_000, 2, 19_995], true]);
  }
  expect(await output(["get", "--json", "--store", store.name, "polars"])).toContain("1152921504606846977");
});

arrowTest("tables from the CLI and from HTTP are read in place, as long as any part of them lives", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const large = arrow.tableFromArrays({ x: Float64Array.from({ length: 20_000 }, (_, i) => i) });
  const bodies = {
    small: arrow.tableToIPC(large.slice(0, 6)),
    stream: arrow.tableToIPC(large),
    file: arrow.tableToIPC(large, "file"),
  };
  for (const [name, body] of Object.entries(bodies)) {
    const headers = { "content-type": "application/vnd.apache.arrow.stream" };
    expect((await server.fetch(`/v1/stores/main/objects/${name}`, { method: "PUT", headers, body })).ok).toBe(true);
  }
  await output(["put", "--directory", server.directory, "--store", "main", "--arrow", "cli"], bodies.stream);
  const program = `${IMPORTS}
store = Store.open(name, directory=arguments[0])
say(store.get("small")["x"].to_pylist()[5])
for key in ["stream", "file", "cli"]:
    table = store.get(key)
    is_in_place, part = is_mapped(table), table["x"].chunk(0)[5:]
    del table
    leases, first = store.stats()["leases"], part[0].as_py()
    del part
    say([is_in_place, first, leases, store.stats()["leases"]])
`;
  const lines = (await runPython(program, store.name, server.directory, WITH_ARROW)).split("\n");
  expect(lines).toEqual(["5.0", ...Array(3).fill("[True, 5.0, 1, 0]")]);
});

arrowTest("pyarrow, polars and DuckDB read what was written from changing dictionaries", async () => {
  using folder = temporaryFolder("dictionaries");
  const program = `${IMPORTS}
import os, duckdb, polars as pl
os.chdir(name)
def write(key, table, **options):
    with pa.ipc.new_stream(key, table.schema, options=pa.ipc.IpcWriteOptions(**options)) as writer:
        writer.write_table(table)
changing = pa.table(of_changing_dictionaries())
write("changing", changing)
words = [[LONG, None, "a"], ["b", LONG + "!", "a"]]
kinds = {"x": pl.Categorical, "list": pl.List(pl.Categorical), "enum": pl.Enum([LONG, LONG + "!", "b", "a"])}
frames = [pl.DataFrame({"x": part, "list": [part] * 3, "enum": part}, schema=kinds) for part in words]
frame = pl.concat(frames, rechunk=False)
write("polars", pa.concat_tables(map(pa.table, frames)))
frame.write_ipc_stream("own")
growing = [pa.DictionaryArray.from_arrays([i], pa.array([LONG, "a", "b"][: i + 1], pa.string_view())) for i in range(3)]
write("deltas", pa.table({"x": pa.chunked_array(growing)}), emit_dictionary_deltas=True)
say("written")
input()
for key in ["changing", "polars", "own", "deltas"]:
    reader, source = pa.ipc.open_file(key + ".file"), pa.ipc.open_stream(key).read_all()
    table = reader.read_all()
    table.validate(full=True)
    assert table.schema.equals(source.schema, check_metadata=True), key
    assert reader.stats.num_dictionary_deltas == 0, key
    for column in source.column_names:
        assert table[column].to_pylist() == source[column].to_pylist(), column
        if key == "changing":
            assert len(table[column].chunk(0).dictionary) <= 3, column
for key in ["polars", "own"]:
    back = pl.read_ipc(key + ".file")
    assert back.schema == frame.schema and back.rows() == frame.rows(), key
    table = pa.ipc.open_file(key + ".file").read_all()
    assert duckdb.from_arrow(table).fetchall() == frame.rows(), key
say([pl.read_ipc("deltas.file")["x"].to_list()[1:], pl.read_ipc_stream("deltas.stream")["x"].to_list()[1:]])
`;
  const child = startPython(program, folder.path, WITH_ARROW);
  expect(await child.line()).toBe("written");
  await loadArrow();
  for (const name of readdirSync(folder.path)) {
    const path = join(folder.path, name);
    for (const format of ["file", "stream"] as const)
      writeFileSync(`${path}.${format}`, toArrow(fromArrow(readFileSync(path)), format));
  }
  child.send("");
  expect(await child.line()).toBe("[['a', 'b'], ['a', 'b']]");
  expect(await child.exited).toBe(0);
});

arrowTest("unusual tables written by Bun are read, and damaged ones are refused with their path", async () => {
  const store = freshStore();
  const int32 = { name: "", format: "i", nullable: true };
  const part = (...values: number[]) => ({ length: values.length, buffers: [null, Int32Array.from(values)] });
  const entries = { name: "entries", format: "+s", nullable: false, children: [int32, int32].map(f => ({ ...f })) };
  const nullKey = {
    length: 1,
    buffers: [null],
    children: [{ ...part(1), buffers: [Uint8Array.of(0), Int32Array.of(1)] }, part(1)],
  };
  const texts = arrow.tableToIPC(new arrow.Table({ x: arrow.vectorFromArray(["abcdefg"], new arrow.Utf8()) }));
  const date = { length: 1, buffers: [null, BigInt64Array.of(86_400_001n)] };
  const good: [unknown, string][] = [
    [stored({ format: "tdm" }, 1, date), "[datetime.date(1970, 1, 2)]"],
    [
      stored({ format: "+l", children: [{ ...int32, format: "tdm" }] }, 1, {
        ...part(0, 1),
        length: 1,
        children: [date],
      }),
      "[[datetime.date(1970, 1, 2)]]",
    ],
    [stored({ format: "tiM" }, 1, part(14)), "[MonthDayNano(months=14, days=0, nanoseconds=0)]"],
    [
      stored({ format: "tiD" }, 1, { ...part(2, 3), length: 1 }),
      "[MonthDayNano(months=0, days=2, nanoseconds=3000000)]",
    ],
    [stored({ format: "i", dictionary: int32 }, 2, { ...part(1, 0), dictionary: [part(5), part(6)] }), "[6, 5]"],
  ];
  const damaged = [
    stored({ format: "i" }, 3, { ...part(1), length: 3 }),
    stored({ format: "i" }, 3, part(1)),
    stored({ format: "u" }, 2, { buffers: [null, Int32Array.of(0, 2 ** 30, 1), Uint8Array.of(97)] }),
    stored({ format: "i", dictionary: int32 }, 1, { ...part(2 ** 30), dictionary: [part(5)] }),
    stored({ format: "+m", children: [entries] }, 1, { ...part(0, 1), length: 1, children: [nullKey] }),
    new StoredStream(texts.subarray(0, -20)),
    new StoredStream(texts.with(Buffer.from(texts).indexOf("abcdefg"), 255)),
  ];
  const values = [...good.map(([value]) => value), ...damaged];
  for (const [i, table] of values.entries()) store.put({ table }, { name: `${i}`, pin: true });
  const program = `${OPEN}
for i in range(${values.length}):
    try:
        say(store.get(str(i))["table"]["x"].to_pylist())
    except DecodeError as error:
        say(str(error).splitlines()[0])
`;
  expect((await runPython(program, store.name, WITH_ARROW)).split("\n")).toEqual([
    ...good.map(([, rows]) => rows),
    ...damaged.map(() => expect.stringMatching(/^\$\.table: corrupt Arrow table: /)),
  ]);
});

arrowTest("a table that pyarrow does not support is not called corrupt", async () => {
  const store = freshStore();
  store.put(new StoredStream(new Uint8Array(fileOf("polars-int128.arrow"))), { name: "wide" });
  const program = `${OPEN}
try:
    store.get("wide")
except DecodeError as error:
    say(str(error).splitlines()[0])
`;
  expect(await runPython(program, store.name, WITH_ARROW)).toMatch(/not support.*64 bits.*with another type/);
});

arrowTest("putting a table snapshots each batch, spills, and survives errors and interrupts", async () => {
  const store = freshStore({ spill: spillFolder() });
  const program = `${OPEN}${INTERRUPTING}
scratch = np.zeros(5000, np.int64)
def batches(error=None):
    for i in range(3):
        scratch[:] = i
        yield pa.record_batch({"x": scratch})
    if error:
        raise error
def reader(*given):
    return pa.RecordBatchReader.from_batches(pa.schema({"x": pa.int64()}), batches(*given))
say([chunk[0].as_py() for chunk in store.get(store.put(reader()))["x"].chunks])
table = pa.table({"x": scratch})
store.put(1, name="taken")
for value, key in [(reader(KeyboardInterrupt()), "a"), (table, "taken")]:
    try:
        store.put(value, name=key)
    except (KeyboardInterrupt, NameTakenError) as error:
        say(type(error).__name__)
def free_and_put():
    store.free("table")
    store.put(table, name="table")  # a forgotten draft would keep the name
say(interrupt_everywhere(free_and_put, "line") > 100)
tables = [pa.table({"x": np.full(rows, rows)}) for rows in [900_000, 900_001, 900_002, 3_000_000]]
refs = [store.put(table) for table in tables]
say([store.get(ref) for ref in refs] == tables)
`;
  const lines = (await runPython(program, store.name, WITH_ARROW)).split("\n");
  expect(lines).toEqual(["[0, 1, 2]", "KeyboardInterrupt", "NameTakenError", "True", "True"]);
  store.check();
});

arrowTest("the example of a table in the Python README runs", async () => {
  const readme = readFileSync(join(root, "python", "README.md"), "utf8");
  const [, example] = /## Tables.*?```python\n(.*?)```/s.exec(readme)!;
  const store = freshStore({}, "sales");
  expect(await runPython(example!, WITH_ARROW)).toBe("['id', 'city'] True");
  useArrow(arrow);
  expect(store.peek<arrow.Table>("orders")!.getChild("city")!.get(1)).toBe("Lima");
});

pythonTest("without pyarrow, a table gives an error that says what to install", async () => {
  useArrow(arrow);
  const store = freshStore();
  store.put({ table: arrow.tableFromArrays({ x: [1] }) }, { name: "table", pin: true });
  const program = `
sys.modules["pyarrow"] = None
class Frame:
    def __arrow_c_stream__(self, requested_schema=None):
        raise AssertionError("nothing can read the stream")
store = Store.open(name)
for call in [lambda: store.get("table"), lambda: store.put([Frame()])]:
    try:
        call()
    except PlasmidError as error:
        say(f"{error.code} {error}")
`;
  expect((await runPython(program, store.name)).split("\n")).toEqual([
    expect.stringContaining('ERR_PLASMID_DECODE $.table: an Arrow table needs pyarrow: pip install "pyarrow>='),
    expect.stringContaining('ERR_PLASMID_ENCODE $[0]: an Arrow table needs pyarrow: pip install "pyarrow>='),
  ]);
});
