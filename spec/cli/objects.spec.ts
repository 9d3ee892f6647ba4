import { expect, test } from "bun:test";
import { lstatSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { tableFromArrays, tableFromIPC, tableToIPC } from "@uwdata/flechette";
import { decodeText } from "../../src/base/text/text-file.ts";
import { decode, encode, register, unregister } from "../../src/codec/index.ts";
import { Store } from "../../src/index.ts";
import { Tensor, toNpy } from "../../src/tensor/index.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../store/fresh.ts";
import { isLong } from "../support/long.ts";
import { temporaryFolder } from "../support/program.ts";
import { COMMAND, output, precompileProgram, run, start } from "./plasmid.ts";

cleanUpAfterEach();
if (!isLong) precompileProgram();

test("put accepts each file format, and get returns the same content", async () => {
  const store = freshStore();
  const at = ["--store", store.name];
  const tensor = new Tensor(Float32Array.of(1, 2, 3, 4), [2, 2]);
  const table = tableToIPC(tableFromArrays({ id: Int32Array.of(1, 2), name: ["é", null] }), { format: "stream" })!;
  const cases: [form: string[], file: string | Uint8Array, json: unknown, back: string[]][] = [
    [[], Uint8Array.of(0, 255), [0, 255], []],
    [["--text"], "é\nb", "é\nb", []],
    [["--json"], '{"a":[1,null]}\n', { a: [1, null] }, []],
    [["--json-lines"], '{"a":1}\n\n{"a":2}\n', [{ a: 1 }, { a: 2 }], ["skip"]],
    [
      ["--npy"],
      toNpy(tensor),
      [
        [1, 2],
        [3, 4],
      ],
      [],
    ],
    [
      ["--arrow"],
      table,
      [
        { id: 1, name: "é" },
        { id: 2, name: null },
      ],
      ["--arrow"],
    ],
    [["--encoded"], encode(new Map([["a", new Set([2n])]])), { a: [2] }, ["--encoded"]],
  ];
  for (const [form, file, json, back] of cases) {
    const name = `form${form[0] ?? ""}`;
    expect(await output(["put", name, ...form, ...at], file)).toBe("");
    expect(JSON.parse(await output(["get", name, "--json", ...at]))).toEqual(json);
    if (back[0] === "skip") continue;
    using folder = temporaryFolder("get");
    const path = join(folder.path, "back");
    await output(["get", name, ...back, "-o", path, ...at]);
    const read = form[0] === "--arrow" ? (bytes: Uint8Array) => tableFromIPC(bytes).toArray() : Buffer.from;
    expect(read(readFileSync(path))).toEqual(read(file as Uint8Array));
  }
  expect(store.peek("form--npy")).toEqual(tensor);
}, 30_000);

test("commands that change objects print a line of JSON for each object", async () => {
  const [from, to] = [freshStore(), freshStore()];
  const at = ["--store", from.name, "--json"];
  for (const name of ["a", "b"]) from.put(name, { name });
  const lines = async (...args: string[]) =>
    (await run(args)).out
      .split("\n")
      .filter(Boolean)
      .map(line => JSON.parse(line));
  for (const change of ["touch", "pin", "unpin"])
    expect(await lines(change, "a", "missing", "b", ...at)).toEqual([{ name: "a" }, { name: "b" }]);
  const [copy] = await lines("cp", "a", "--to", to.name, "--as", "c", ...at);
  expect(copy).toEqual({ name: "c", ref: to.find("c")!.toString() });
  expect(await lines("rm", "a", "missing", "b", ...at)).toEqual([{ name: "a" }, { name: "b" }]);
  expect(await lines("destroy", from.name, to.name, "--json")).toEqual([{ name: from.name }, { name: to.name }]);
});

test("put and load refuse a directory and name it", async () => {
  const store = freshStore();
  for (const args of [
    ["put", "x", directory, "--store", store.name],
    ["load", directory],
  ])
    expect(await run(args)).toEqual({ code: 1, out: "", err: `plasmid: ${directory} is a directory, not a file\n` });
});

test("get appends its output to a file that its shell has already written to", async () => {
  const store = freshStore();
  store.put("value\n", { name: "x" });
  using folder = temporaryFolder("stdout");
  const file = join(folder.path, "out");
  for (const output of ["-", "/dev/stdout", "/dev/fd/1", "/dev/fd/3"]) {
    const script = 'exec 3>"$0" >&3; echo before; "$@"; echo after';
    const command = [...COMMAND, "get", "x", "-o", output, "--store", store.name];
    const env = { ...process.env, PLASMID_DIRECTORY: directory };
    expect(Bun.spawnSync(["sh", "-c", script, file, ...command], { env }).exitCode).toBe(0);
    expect(readFileSync(file, "utf8")).toBe("before\nvalue\nafter\n");
  }
});

test("put replaces an object, pins it or creates a store only if the matching flag is given", async () => {
  using folder = temporaryFolder("put");
  const file = join(folder.path, "bytes");
  const bytes = crypto.getRandomValues(new Uint8Array(60_000));
  writeFileSync(file, bytes);
  const name = `made/${process.pid}`;
  const missing = await run(["put", "x", file, "--store", name]);
  expect(missing).toMatchObject({ code: 1, out: "", err: expect.stringContaining("create it with --create") });
  await output(["put", "x", file, "--store", name, "--create", "--pin"]);
  const taken = await run(["put", "x", file, "--store", name]);
  expect(taken).toMatchObject({ code: 1, err: expect.stringContaining("Use --replace") });
  await output(["put", "x", file, "--store", name, "--replace", "--no-pin"]);
  using store = Store.open(name, { directory, mustExist: true });
  expect(store.peek<Uint8Array>("x")).toEqual(bytes);
  expect([...store.objects()].map(({ name, pins }) => [name, pins])).toEqual([
    [undefined, 1],
    ["x", 0],
  ]);
  for (let i = 0; i < 2; i++) await output(["put", "newest", file, "--store", name, "--replace", "--pin-name"]);
  const pinned = [...store.objects()].filter(({ pins }) => pins > 0);
  expect(pinned.map(({ name }) => name)).toEqual([undefined, "newest"]);
  store.close();
  await output(["destroy", name]);
  expect(Store.list({ directory })).not.toContain(name);
});

test("get works without the classes of a value and names the possible output formats", async () => {
  const store = freshStore();
  class Job {
    steps = [1];
  }
  register("jobs.Job", Job);
  store.put({ job: new Job(), ref: store.put("inner") }, { name: "job" });
  unregister("jobs.Job");
  const at = ["--store", store.name];
  const json = JSON.parse(await output(["get", "job", "--json", ...at]));
  expect(json).toEqual({
    job: { class: "jobs.Job", value: { steps: [1] } },
    ref: expect.stringMatching(/^plasmid:/),
  });
  expect(await output(["get", json.ref, ...at])).toBe("inner");
  expect(await run(["get", "job", ...at])).toMatchObject({
    code: 1,
    out: "",
    err: expect.stringContaining("--json or --encoded"),
  });
  expect(await run(["get", "job", "--npy", ...at])).toMatchObject({ code: 1, out: "" });
  expect(await run(["get", "job", "--npy", "--json", ...at])).toMatchObject({ code: 2, out: "" });
  expect((await run(["get", "none", ...at])).code).toBe(1);
  store.put(undefined, { name: "undefined" });
  expect(await output(["get", "undefined", "--json", ...at])).toBe("null\n");
  const cycle: unknown[] = [];
  cycle.push(cycle);
  store.put(cycle, { name: "cycle" });
  expect(await run(["get", "cycle", "--json", ...at])).toEqual({
    code: 1,
    out: "",
    err: "plasmid: the value contains itself, which JSON cannot express: use --encoded\n",
  });
  store.put(new Map([[1, 2]]), { name: "map" });
  const child = start(["get", "map", "--encoded", ...at]);
  expect(decode(await child.stdout.bytes())).toEqual(new Map([[1, 2]]));
  await store.putAsync(new Blob(["text"]), { name: "blob" });
  const blob = decode(await start(["get", "blob", "--encoded", ...at]).stdout.bytes()) as Blob;
  expect(await blob.text()).toBe("text");
});

test("a file that does not match the given format is refused with the reason", async () => {
  const { name } = freshStore();
  const refused = async (form: string, input: string | Uint8Array) => {
    const { code, err } = await run(["put", "x", form, "--store", name], input);
    expect(code).toBe(1);
    return err;
  };
  expect(await refused("--json", '{"a":1}\n{"a":2}\n')).toContain(
    "JSON Lines, with a value on each line, not one JSON value: use --json-lines",
  );
  expect(await refused("--json-lines", "1\n{\n")).toContain("line 2");
  expect(await refused("--json-lines", "[\n1]\n")).toContain("not JSON Lines: use --json\n");
  expect(await refused("--json", '{\n  "a": 1,\n}\n')).toContain("line 3, column 1: ");
  expect(await refused("--json", "")).toContain("it is empty");
  expect(await refused("--npy", "no")).toContain("the standard input is not a valid .npy file");
  expect(await refused("--text", Uint8Array.of(0xff, 0x80))).toContain(
    "not valid text: it is not in UTF-8: save it as UTF-8",
  );
});

test("text and JSON are read the same with any line endings, a byte order mark or UTF-16", async () => {
  const store = freshStore();
  const json = '{\n  "name": "é"\n}\n';
  const saved: Record<string, Uint8Array> = {
    crlf: Buffer.from(json.replaceAll("\n", "\r\n")),
    mark: Buffer.from(`\ufeff${json}`),
    utf16le: Buffer.from(`\ufeff${json}`, "utf16le"),
    utf16be: Buffer.from(`\ufeff${json}`, "utf16le").swap16(),
  };
  for (const [how, bytes] of Object.entries(saved)) {
    await output(["put", `json/${how}`, "--json", "--store", store.name], bytes);
    await output(["put", `text/${how}`, "--text", "--store", store.name], bytes);
    expect(store.peek<object>(`json/${how}`)).toEqual({ name: "é" });
    expect(store.peek<string>(`text/${how}`)).toBe(json);
  }
  const utf32 = Buffer.from(
    [...`\ufeff${json}`].flatMap(sign => [sign.charCodeAt(0) & 255, sign.charCodeAt(0) >> 8, 0, 0]),
  );
  expect(() => decodeText(utf32)).toThrow(/UTF-32/);
});

test("ls, pin, touch, holders, stat and rm show and change the objects of a store", async () => {
  const store = freshStore();
  const at = ["--store", store.name];
  const held = store.put([store.put(1)], { name: "held\u001b[31m\n", pin: false });
  const big = store.put(new Uint8Array(50_000), { name: "big", pin: false });
  expect(await run(["pin", "big", "none", ...at])).toMatchObject({ code: 1, err: expect.stringContaining('"none"') });
  await output(["touch", "big", ...at]);
  const rows = (await output(["ls", store.name, "--json", "--sort", "size"]))
    .trim()
    .split("\n")
    .map(row => JSON.parse(row));
  expect(rows[0]).toMatchObject({ name: "big", bytes: 50_064, state: "sealed", pins: 1 });
  expect(rows.length).toBe(3);
  const listed = await output(["ls", store.name, "--prefix", "held"]);
  expect(listed).toContain(" held\\u001b[31m\\u000a\n");
  expect(listed).not.toContain("\u001b");
  const { holders } = JSON.parse(await output(["holders", held.toString(), "--json", ...at]));
  expect(holders).toEqual([{ pid: process.pid, kind: "handle", count: 1, command: expect.stringContaining("bun") }]);
  expect(await output(["holders", "big", ...at])).toMatch(/ - {2}pin +1\n$/);
  await output(["unpin", "big", ...at]);
  expect((await run(["unpin", "big", ...at])).code).toBe(1);
  expect(JSON.parse(await output(["stat", store.name, "--json"]))).toMatchObject({ name: store.name, objects: 3 });
  expect(await output(["stat", ...at])).toMatch(/\n {2}capacity +16777216 \(16\.0 MiB\)\n/);
  expect(await run(["rm", "big", "none", ...at])).toMatchObject({
    code: 1,
    err: 'plasmid: there is no object "none"\n',
  });
  expect(store.contains("big")).toBe(false);
  const stores = (await output(["ls", "--json"]))
    .trim()
    .split("\n")
    .map(row => JSON.parse(row));
  // A freed object counts for as long as a ref to it exists.
  expect(stores).toContainEqual(expect.objectContaining({ name: store.name, objects: 3, clients: 1 }));
  expect(store.contains(big)).toBe(false);
  // This use also keeps the ref, and so its handle, from being collected earlier.
  expect(store.contains(held)).toBe(true);
});

test("watch prints new objects, and wait exits once all of its names exist", async () => {
  const store = freshStore();
  const at = ["--store", store.name];
  const watching = start(["watch", store.name, "--kind", "seal", "--existing", "--json"]);
  const reader = watching.stdout.pipeThrough(new TextDecoderStream()).getReader();
  store.put(1, { name: "first" });
  expect(JSON.parse((await reader.read()).value!)).toMatchObject({ name: "first" });
  const waiting = run(["wait", "first", "second", "--json", ...at]);
  store.put(2, { name: "second" });
  expect(JSON.parse((await reader.read()).value!)).toMatchObject({ kind: "seal", name: "second", pid: process.pid });
  watching.kill("SIGINT");
  expect(await watching.exited).toBe(0);
  expect(await waiting).toEqual({ code: 0, out: '{"ready":["first","second"],"pending":[]}\n', err: "" });
  expect(await run(["wait", "third", "--timeout", "50ms", ...at])).toMatchObject({
    code: 1,
    err: expect.stringContaining("third"),
  });
  expect((await run(["wait", "third", "--timeout", "soon", ...at])).code).toBe(2);
});

test("put waits for space in the store", async () => {
  using folder = temporaryFolder("put");
  const file = join(folder.path, "file");
  writeFileSync(file, new Uint8Array(700_000).fill(7));
  const store = freshStore({ capacity: "1MiB" });
  store.put(new Uint8Array(700_000), { name: "old", pin: true });
  const putting = run(["put", "new", file, "--store", store.name]);
  while (store.stats().clients < 2) await Bun.sleep(10);
  await Bun.sleep(400);
  store.free("old");
  expect(await putting).toEqual({ code: 0, out: "", err: "" });
  expect(store.peek<Uint8Array>("new")!.at(-1)).toBe(7);
});

test("get -o keeps links, file modes and pipes, and put is refused by a store that is too small", async () => {
  using folder = temporaryFolder("get");
  const [file, link, pipe] = ["file", "link", "pipe"].map(name => join(folder.path, name)) as [string, string, string];
  const store = freshStore({ capacity: "1MiB" });
  const at = ["--store", store.name];
  store.put("new", { name: "text" });
  writeFileSync(file, "old", { mode: 0o600 });
  symlinkSync(file, link);
  await output(["get", "text", "-o", link, ...at]);
  expect([readFileSync(file, "utf8"), statSync(file).mode & 0o777]).toEqual(["new", 0o600]);
  expect(lstatSync(link).isSymbolicLink()).toBe(true);
  Bun.spawnSync(["mkfifo", pipe]);
  const reader = Bun.spawn(["cat", pipe], { stdout: "pipe" });
  await output(["get", "text", "-o", pipe, ...at]);
  expect([await reader.stdout.text(), lstatSync(pipe).isFIFO()]).toEqual(["new", true]);
  expect(await run(["get", "text", "-o", join(folder.path, "none", "file"), ...at])).toMatchObject({
    code: 1,
    err: expect.stringContaining("cannot be written: ENOENT"),
  });
  expect(readdirSync(folder.path).toSorted()).toEqual(["file", "link", "pipe"]);
  const large = new Uint8Array(2_000_000);
  writeFileSync(file, large);
  for (const [args, input] of [
    [["put", "x", file], ""],
    [["put", "x"], large],
  ] as const)
    expect(await run([...args, ...at], input)).toMatchObject({
      code: 1,
      err: expect.stringContaining("1.9 MiB requested"),
    });
  expect(store.contains("x")).toBe(false);
});

test("put --create leaves no store behind if it fails", async () => {
  const store = freshName();
  for (const rest of [["--json"], [join(directory, "missing")]]) {
    expect((await run(["put", "value", ...rest, "--create", "--store", store], "{")).code).toBe(1);
    expect(Store.list({ directory })).not.toContain(store);
  }
});

test("unpin with an exported ref string removes only that export's pin", async () => {
  const store = freshStore();
  const ref = store.put("kept", { name: "kept", pin: true });
  const args = ["unpin", ref.export({ ttl: 60_000 }), "--store", store.name];
  await output(args);
  expect((await run(args)).code).toBe(1);
  expect(() => store.unpin(ref)).not.toThrow();
});
