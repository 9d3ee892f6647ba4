import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { decode, encode } from "../../src/codec/index.ts";
import { formatOf } from "../../src/codec/wire/header.ts";
import { Store } from "../../src/index.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { Child, endProcesses } from "../store/process.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { LATER_RELEASES, RELEASES } from "./releases.ts";
import { createProject } from "./run.ts";

// The releases can read only message format 1.

/** Each copy of the package loads its own library. */
const { PLASMID_LIBRARY: _, ...env } = process.env;

const rowsOf = (length: number) =>
  Array.from({ length }, (_, id) =>
    id % 3 === 0 ? { id, kind: "a repeated string" } : { id, tags: [{ id }], on: true },
  );

/** Puts values, or gets them from another node and prints whether they are right. */
const APP = `
  import { register } from "plasmid-store/codec";
  import { connect } from "plasmid-store/cluster";
  const [directory, texts] = process.argv.slice(2);
  const rowsOf = ${rowsOf};
  class Point { x = 1; }
  register("Point", Point);
  const make = length => {
    const rows = rowsOf(Math.min(length, 30_000));
    return { rows, first: rows[0], points: [new Point(), new Point()], samples: new Float64Array(length).fill(length) };
  };
  // In the batch of small objects, inline in the reply, converted in a thread, and downloaded from any holder.
  const lengths = [20, 1000, 5000, 600_000];
  using node = await connect("main", { directory });
  const { store } = node;
  if (texts === undefined) {
    console.log(JSON.stringify(lengths.map(length => store.put({ ...make(length), inner: length > 20 && store.put(rowsOf(30)) }).export())));
  } else {
    const check = async (text, i) => {
      const { inner, ...value } = await store.get(store.parse(text), { timeoutMs: 50_000 });
      const isInnerRight = inner === false || Bun.deepEquals(await store.get(inner), rowsOf(30), true);
      return isInnerRight && value.first === value.rows[0] && Bun.deepEquals(value, make(lengths[i]), true);
    };
    console.log(JSON.stringify(await Promise.all(JSON.parse(texts).map(check))));
  }`;

afterAll(endProcesses);

for (const release of RELEASES) {
  describe.skipIf(!release.runs)(`the decoder of ${release.commit}`, () => {
    let installed: ReturnType<typeof temporaryFolder>;
    let codec: string;
    beforeAll(() => {
      installed = temporaryFolder("release");
      const { entry } = release.install(installed.path);
      codec = release.has("plasmid.js") ? entry : join(installed.path, "src/codec/index.ts");
      // The recorded bundle exports only the main module's names.
      if (codec === entry) appendFileSync(entry, "export { Decoder };");
    });
    afterAll(() => installed[Symbol.dispose]());

    /** Decodes messages in a process of the release. Returns their values, or the messages of the errors. */
    function decodeThere(...messages: Uint8Array[]): unknown[] {
      const program = `
        import { Decoder } from ${JSON.stringify(codec)};
        const read = hex => { try { return new Decoder().decode(Uint8Array.fromHex(hex)); } catch (error) { return error.message; } };
        console.log(JSON.stringify((await Bun.stdin.json()).map(read)));`;
      const stdin = Buffer.from(JSON.stringify(messages.map(bytes => bytes.toHex())));
      return JSON.parse(Bun.spawnSync([process.execPath, "-e", program], { env, stdin }).stdout.toString());
    }

    test("refuses format 2, and reads format 1, HTTP responses and the output of plasmid get", async () => {
      const rows = rowsOf(200);
      using stores = new TestFolder();
      await using server = await ServeProcess.start(stores.path, ["--capacity", "16MiB"]);
      using store = Store.open("main", { directory: stores.path, mustExist: true });
      store.put(rows, { name: "rows", pin: true });
      const get = async (accept: string) =>
        await (await server.fetch("/v1/stores/main/objects/rows", { headers: { accept } })).bytes();
      const [plain, latest] = [await get("application/x-plasmid"), await get("application/x-plasmid; format=2")];
      expect([formatOf(latest), decode(latest)]).toEqual([2, rows]);
      const printed = plasmid(root, stores.path, ["get", "rows", "--store", "main", "--encoded"]).stdout;
      expect(decodeThere(encode(rows), encode(rows, { format: 1 }), plain, printed)).toEqual([
        expect.stringContaining("version 2"),
        rows,
        rows,
        rows,
      ]);
    }, 30_000);
  });
}

function plasmid(checkout: string, directory: string, args: string[], stdin?: Uint8Array) {
  const command = [process.execPath, join(checkout, "src/cli/main.ts"), ...args, "--directory", directory];
  return Bun.spawnSync(command, { env, stdin });
}

for (const release of LATER_RELEASES) {
  describe.skipIf(!release.runs)(`${release.commit} and objects of format 2`, () => {
    let installed: ReturnType<typeof temporaryFolder>;
    beforeAll(() => {
      installed = temporaryFolder("release");
      release.install(installed.path);
    });
    afterAll(() => installed[Symbol.dispose]());

    test("plasmid load refuses a saved store with them, unless it was saved with --format-1", () => {
      using saved = new TestFolder();
      using store = Store.open("main", { directory: saved.path, capacity: "16MiB" });
      store.put(rowsOf(200), { name: "rows", pin: true });
      const loadIn = (checkout: string, ...flags: string[]) => {
        using target = new TestFolder();
        const file = plasmid(root, saved.path, ["save", "main", "-", ...flags]).stdout;
        const { exitCode, stderr } = plasmid(checkout, target.path, ["load", "-"], file);
        if (exitCode !== 0) return stderr.toString();
        return JSON.parse(
          plasmid(checkout, target.path, ["get", "rows", "--store", "main", "--json"]).stdout.toString(),
        );
      };
      expect(loadIn(installed.path)).toContain("a newer version may have written it");
      expect(loadIn(installed.path, "--format-1")).toEqual(rowsOf(200));
      expect(loadIn(root)).toEqual(rowsOf(200));
    }, 30_000);

    test.skipIf(withoutDirectory)(
      "its node fetches them, also from disk, and a new node is not confused by its copies",
      async () => {
        await using redis = await startDirectory();
        await using stack = new AsyncDisposableStack();
        const start = async (checkout: string) => {
          const [app, stores] = [stack.use(temporaryFolder("app")), stack.use(new TestFolder())];
          createProject(app.path, "plasmid-store", checkout);
          const [script, tokens] = [join(app.path, "app.js"), join(app.path, "tokens")];
          writeFileSync(script, APP);
          writeFileSync(tokens, "write only-known-in-this-test\n", { mode: 0o600 });
          const flags = ["--cluster", redis.url, "--listen", "127.0.0.1:0", "--token-file", tokens];
          flags.push("--capacity", "64MiB", "--spill", join(app.path, "spill"));
          const program = [process.execPath, join(checkout, "src/cli/main.ts")];
          const server = stack.use(await ServeProcess.startProgram(program, stores.path, flags, env));
          const run = (...args: string[]) => new Child([process.execPath, script, stores.path, ...args], env).line();
          return { server, run };
        };
        const [home, old, other] = await Promise.all([start(root), start(installed.path), start(root)]);
        const texts = await home.run();
        for (const text of JSON.parse(texts).slice(1, 3)) {
          const path = `/v1/stores/main/objects/${encodeURIComponent(text)}/evict`;
          await until(async () => (await home.server.fetch(path, { method: "POST" })).ok);
        }
        expect(await old.run(texts)).toBe("[true,true,true,true]");
        expect(await other.run(texts)).toBe("[true,true,true,true]");
      },
      90_000,
    );
  });
}
