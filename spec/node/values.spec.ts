import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { installNode } from "../../scripts/node/install.ts";
import { encode } from "../../src/codec/index.ts";
import { outputOf } from "../support/child-output.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder, unbundled } from "../support/program.ts";

const project = temporaryFolder("values");
const node = await installNode();

beforeAll(() => linkForNode(project.path), 60_000);
afterAll(() => project[Symbol.dispose]());

/** Expects a command to succeed, and returns its output. */
async function run(...command: string[]): Promise<string> {
  const child = Bun.spawn(command, { cwd: project.path, env: unbundled, stdout: "pipe", stderr: "pipe" });
  const { stdout, stderr } = await outputOf(child);
  const code = await child.exited;
  expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
  return stdout.trim();
}

const IMPORTS = 'import assert from "node:assert/strict"; import { decode, encode } from "plasmid-store/codec";';

const onNode = (code: string, ...flags: string[]) => run(node, ...flags, "--input-type=module", "-e", IMPORTS + code);

test("Bun and Node.js read each other's values", async () => {
  copyFileSync(join(import.meta.dir, "values-peer.ts"), join(project.path, "peer.mts"));
  const commands = { bun: [process.execPath], node: [node, "--no-warnings"] };
  for (const [writer, reader] of [["bun", "node"] as const, ["node", "bun"] as const]) {
    await run(...commands[writer], "peer.mts", "write", `${writer}.bin`);
    await run(...commands[reader], "peer.mts", "read", `${writer}.bin`);
  }
}, 60_000);

test.each([
  ["Bun", process.execPath],
  ["Node.js", node],
])(
  "on %s, the stack of a codec error reaches the application's call",
  async (_, runtime) => {
    copyFileSync(join(import.meta.dir, "stacks-peer.ts"), join(project.path, "stacks.mts"));
    const task = 'import { task } from "plasmid-store/tasks"; export const echo = task(import.meta, "echo", x => x);';
    writeFileSync(join(project.path, "stacks-task.mjs"), task);
    await run(runtime, "--no-warnings", "stacks.mts");
  },
  60_000,
);

describe("on Node.js", () => {
  test("the codec does not load the HTTP client", () =>
    onNode(`
      const { register } = await import("plasmid-store/codec");
      decode(encode([new (register("Point", class {}))(), new Error(), new URL("a:b")]));
      assert.deepEqual(process.moduleLoadList.filter(name => name.includes("undici")), []);`));

  test("encoding a pooled Buffer does not include the other bytes of its pool", () =>
    onNode(`
      Buffer.allocUnsafe(3000).fill("#");
      const all = Buffer.allocUnsafe(2000).fill("#");
      const value = [all.subarray(3, 900).fill(1), all.subarray(910, 1999).fill(2), all.subarray(5, 7)];
      for (const buffers of [undefined, []]) {
        const message = encode(value, { buffers });
        const back = decode(message, { buffers });
        assert.deepEqual(back, value);
        assert(!Buffer.from(back[0].buffer).includes("#"));
        assert.equal(back[2].byteOffset - back[0].byteOffset, 2);
      }`));

  test("named properties of long arrays are found without the core, whatever the defaults of inspect", () =>
    onNode(`
      (await import("node:util")).inspect.defaultOptions.sorted = true;
      for (const array of [Array(99).fill(1), new Uint8Array(99), Buffer.alloc(99)])
        for (const key of ["A", "z", Symbol.for("a")]) {
          array[key] = 1;
          assert.equal(decode(encode(array))[key], 1);
          delete array[key];
        }`));

  test("short messages can't exhaust the heap with sparse arrays", () => {
    const sparse = encode(Object.assign([], { 29999999: 1 }));
    const fifteen = `9f${sparse.toHex().repeat(15)}`;
    const code = `assert.equal(decode(Buffer.from("${fifteen}", "hex"))[14].length, 30_000_000);`;
    return onNode(code, "--max-old-space-size=64");
  });

  test("a string or an array beyond the limits of V8 is a DecodeError", () =>
    onNode(`
      // The pages of this buffer are never written, and so take no memory.
      const bytes = Buffer.alloc(2 ** 30 + 6);
      for (const [lead, size, length] of [[0xdd, 2 ** 28, 2 ** 28 + 5], [0xc9, 2 ** 30, 2 ** 30 + 6]]) {
        bytes[0] = lead;
        bytes.writeUint32BE(size, 1);
        bytes[5] = ${encode("\ud800")[1]};
        assert.throws(() => decode(bytes.subarray(0, length)), { code: "ERR_PLASMID_DECODE", message: /runtime's limit/ });
      }`));

  test("a Temporal value is read, or in a build without Temporal is a DecodeError that says so", async () => {
    const bytes = `const bytes = Buffer.from("${encode({ at: new Temporal.Instant(0n) }).toHex()}", "hex");`;
    await onNode(`${bytes} assert(decode(bytes).at.equals(new Temporal.Instant(0n)));`);
    await onNode(
      `${bytes} assert.throws(() => decode(bytes), { path: "$.at", message: /this runtime has no Temporal.Instant/ });`,
      "--no-harmony-temporal",
    );
  });

  test.each([
    ["loads the addon once that pays", ["--disable-warning=PLASMID_ON_DISK"], true],
    ["works where addons are forbidden", ["--no-addons"], false],
  ])("without a store, the encoder %s", (_, flags, loads) =>
    onNode(
      `
      const { readFileSync } = await import("node:fs");
      const isLoaded = () => readFileSync("/proc/self/maps", "utf8").includes("libplasmid");
      const shared = { of: "all" };
      const page = () => Array.from({ length: 50 }, (_, i) => ({ i, list: Object.assign([i], i % 7 ? {} : { named: i }), shared }));
      const first = encode(page());
      assert.equal(isLoaded(), false);
      // The addon arrives in the middle of one of these messages.
      for (let i = 0; i < 300; i++) assert.deepEqual(encode(page()), first);
      assert.equal(isLoaded(), ${loads});
      assert.deepEqual(decode(first), page());
      if (${loads}) {
        const { Store } = await import("plasmid-store");
        using store = Store.open("late", { directory: process.cwd(), capacity: "4MiB", lifetime: "last-close" });
        assert.deepEqual(await store.get(store.put([page(), new Float64Array(99_999)])), [page(), new Float64Array(99_999)]);
      }`,
      ...flags,
    ),
  );

  test("errors keep their codes, stacks and positions, also with frozen intrinsics and without eval", () =>
    onNode(
      `
      const missing = await (await import("node:fs/promises")).rm(".").catch(error => error);
      assert.equal(decode(encode(missing)).code, "ERR_FS_EISDIR");
      const aborted = new DOMException("no", "AbortError");
      assert.equal(decode(encode(aborted)).stack, aborted.stack);
      assert.equal(decode(encode(Object.defineProperty(new TypeError(), "line", { value: 7 }))).line, 7);
      const rows = Array.from({ length: 999 }, (_, i) => ({ constructor: i, toString: [new RangeError("no")] }));
      assert.equal(decode(encode(rows))[998].toString[0].name, "RangeError");`,
      "--no-warnings",
      "--frozen-intrinsics",
      "--disallow-code-generation-from-strings",
    ));

  test("the package works in a context of its own, as under Jest, with the values of the main one", () =>
    onNode(`
      const [{ readFileSync }, { createRequire }, vm] = ["fs", "module", "vm"].map(process.getBuiltinModule);
      const file = process.cwd() + "/node_modules/plasmid-store/prebuilds/node/plasmid.cjs";
      const globals = { process, Buffer, URL, TextDecoder, TextEncoder, DOMException, Headers, structuredClone };
      const parsingContext = vm.createContext({ ...globals, URLSearchParams, performance, setTimeout, clearTimeout, setImmediate });
      const names = ["module", "require", "__dirname", "__filename"];
      const [outer, chunks] = [createRequire(file), {}];
      function load(name) {
        if (!name.startsWith("./")) return outer(name);
        const [path, module] = [outer.resolve(name), {}];
        if (!chunks[name]) vm.compileFunction(readFileSync(path, "utf8"), names, { parsingContext })(module, load, path + "/..", path);
        return (chunks[name] ??= module.exports);
      }
      const inner = load("./plasmid.cjs")["src/codec/index.ts"]();
      const value = [{ a: [1] }, new Map([[1, new Set([2])]]), new Date(1), Buffer.from("a"), Float64Array.of(1), new Headers({ a: "b" })];
      assert.deepEqual(decode(inner.encode(inner.decode(inner.encode(value)))), value);
      assert.deepEqual(decode(inner.encode(inner.decode(Buffer.from(encode(value))))), value);
      const coded = await (async () => Buffer.alloc(-1))().catch(error => error);
      assert.equal(inner.decode(inner.encode(coded)).code, "ERR_OUT_OF_RANGE");
      assert.equal(inner.decode(inner.encode(new (class Far extends Error {})("far"), { plainErrors: true })).name, "Far");`));

  test("a module that is loaded again may register its classes again, but another module may not", async () => {
    const source = 'import { register } from "plasmid-store/codec"; register("Point", class Point {});';
    for (const file of ["point.mjs", "other.mjs"]) writeFileSync(join(project.path, file), source);
    await onNode(`
      for (const query of ["?1", "?2"]) await import("./point.mjs" + query);
      await assert.rejects(import("./other.mjs"), /already registered/);`);
  });

  test("the option `imports` finds the build of a package that the application uses", async () => {
    const files = { "a.mjs": "export class A {}", "a.cjs": "exports.A = class A {};" };
    const both = { import: "./a.mjs", require: "./a.cjs" };
    for (const [name, exports] of Object.entries({ modern: { import: "./a.mjs" }, imported: both, required: both })) {
      const directory = join(project.path, "node_modules", name);
      mkdirSync(directory);
      for (const [file, text] of Object.entries({ ...files, "package.json": JSON.stringify({ exports }) }))
        writeFileSync(join(directory, file), text);
    }
    await onNode(`
      const { registerModule, unregisterModule } = await import("plasmid-store/codec");
      const require = process.getBuiltinModule("module").createRequire(process.cwd() + "/");
      const modules = { modern: await import("modern"), imported: await import("imported"), required: require("required") };
      for (const [name, module] of Object.entries(modules)) {
        registerModule(name, module);
        const message = encode(new module.A());
        unregisterModule(name);
        assert(decode(message, { imports: [name] }) instanceof module.A, name);
      }`);
  });
});
