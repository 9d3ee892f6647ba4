import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { decode, encode, register, unregister } from "../../src/codec/index.ts";
import { formatOf } from "../../src/codec/wire/header.ts";
import { Store } from "../../src/index.ts";
import { Money, PaymentError, Role } from "../codec/automatic/exported.ts";
import { TestFolder } from "../server/serve.ts";
import { Child, endProcesses } from "../store/process.ts";
import { startDirectory, withoutDirectory } from "../support/directory.ts";
import { until } from "../support/until.ts";
import { installForTests } from "./installed.ts";
import { clusterFlags, createApp, env, serve } from "./live.ts";
import { LATER_RELEASES, RELEASES } from "./releases.ts";

// Releases before 0.3 can read only message format 1.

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

const installed = new Map(RELEASES.filter(({ runs }) => runs).map(release => [release, installForTests(release)]));

describe("the decoders of the releases", () => {
  const rows = rowsOf(200);
  /** Format 2 and format 1 as `encode` writes them, an HTTP response, and the output of `plasmid get`. */
  let messages: Uint8Array[];
  beforeAll(async () => {
    using stores = new TestFolder();
    await using server = await serve(root, stores.path, ["--capacity", "16MiB"]);
    using store = Store.open("main", { directory: stores.path, mustExist: true });
    store.put(rows, { name: "rows", pin: true });
    const get = async (accept: string) =>
      await (await server.fetch("/v1/stores/main/objects/rows", { headers: { accept } })).bytes();
    const [plain, latest] = [await get("application/x-plasmid"), await get("application/x-plasmid; format=2")];
    expect([formatOf(latest), decode(latest)]).toEqual([2, rows]);
    const printed = plasmid(root, stores.path, ["get", "rows", "--store", "main", "--encoded"]).stdout;
    messages = [encode(rows), encode(rows, { format: 1 }), plain, printed];
  }, 30_000);

  for (const release of RELEASES) {
    const readsLatest = release.messageFormat >= 2;
    test.skipIf(!release.runs)(
      `${release.name} ${readsLatest ? "reads" : "refuses"} format 2, and reads format 1, HTTP responses and the output of plasmid get`,
      () => {
        const { path } = installed.get(release)!;
        const isBundle = release.has("plasmid.js");
        const codec = join(path, isBundle ? "plasmid.js" : "src/codec/index.ts");
        // The recorded bundle exports only the main module's names.
        if (isBundle) appendFileSync(codec, "export { Decoder };");
        expect(decodeWith(codec, messages)).toEqual([
          readsLatest ? rows : expect.stringContaining("version 2"),
          rows,
          rows,
          rows,
        ]);
      },
      30_000,
    );
  }
});

for (const release of LATER_RELEASES.filter(({ runs }) => runs))
  test(`${release.name} reads what only has hints at automatic names`, () => {
    const hiding = Object.defineProperty({ id: 1 }, "price", { value: new Money(1) });
    const write = (value: unknown, code = false) => encode(value, { automaticNames: true, format: 1, code });
    register("Role", Role);
    const messages = [
      write(new PaymentError(new Money(1))),
      write(hiding),
      write(Role.GUEST),
      write(new Money(1), true),
    ];
    unregister("Role");
    const codec = join(installed.get(release)!.path, "src/codec/index.ts");
    const setup = `import { register } from ${JSON.stringify(codec)}; register("Role", class {});`;
    expect(decodeWith(codec, messages, setup)).toEqual([
      { amount: { cents: 1 } },
      { id: 1 },
      { name: "guest" },
      { cents: 1 },
    ]);
  }, 30_000);

/** Decodes messages in another process, with the module `codec`. Returns their values, or the messages of the errors. */
function decodeWith(codec: string, messages: Uint8Array[], setup = ""): unknown[] {
  const program = `${setup}
    import { Decoder } from ${JSON.stringify(codec)};
    const read = hex => { try { return new Decoder({ code: true }).decode(Uint8Array.fromHex(hex)); } catch (error) { return error.message; } };
    console.log(JSON.stringify((await Bun.stdin.json()).map(read)));`;
  const stdin = Buffer.from(JSON.stringify(messages.map(bytes => bytes.toHex())));
  return JSON.parse(Bun.spawnSync([process.execPath, "-e", program], { env, stdin }).stdout.toString());
}

function plasmid(checkout: string, directory: string, args: string[], stdin?: Uint8Array) {
  const command = [process.execPath, join(checkout, "src/cli/main.ts"), ...args, "--directory", directory];
  return Bun.spawnSync(command, { env, stdin });
}

for (const release of LATER_RELEASES) {
  describe.skipIf(!release.runs)(`${release.name} and objects of format 2`, () => {
    const copy = installed.get(release)!;
    const readsLatest = release.messageFormat >= 2;

    const outcome = readsLatest
      ? "reads a saved store with them"
      : "refuses a saved store with them, unless it was saved with --format-1";
    test(`plasmid load ${outcome}`, () => {
      using saved = new TestFolder();
      using store = Store.open("main", { directory: saved.path, capacity: "16MiB" });
      store.put(rowsOf(200), { name: "rows", pin: true });
      const save = (...flags: string[]) => plasmid(root, saved.path, ["save", "main", "-", ...flags]).stdout;
      const loadIn = (checkout: string, file: Uint8Array) => {
        using target = new TestFolder();
        const { exitCode, stderr } = plasmid(checkout, target.path, ["load", "-"], file);
        if (exitCode !== 0) return stderr.toString();
        return JSON.parse(
          plasmid(checkout, target.path, ["get", "rows", "--store", "main", "--json"]).stdout.toString(),
        );
      };
      const latest = save();
      if (readsLatest) return expect(loadIn(copy.path, latest)).toEqual(rowsOf(200));
      expect(loadIn(copy.path, latest)).toContain("a newer version may have written it");
      expect(loadIn(copy.path, save("--format-1"))).toEqual(rowsOf(200));
      expect(loadIn(root, latest)).toEqual(rowsOf(200));
    }, 30_000);

    // Other releases get objects as they are stored, which nodes.spec.ts tests.
    if (readsLatest) return;

    test.skipIf(withoutDirectory)(
      "its node fetches them, also from disk, and a new node is not confused by its copies",
      async () => {
        await using redis = await startDirectory();
        await using stack = new AsyncDisposableStack();
        const start = async (checkout: string) => {
          const [app, stores] = [stack.use(createApp(checkout, { "app.js": APP })), stack.use(new TestFolder())];
          const flags = [...clusterFlags(redis, app.path), "--capacity", "64MiB", "--spill", join(app.path, "spill")];
          const server = stack.use(await serve(checkout, stores.path, flags));
          const run = (...args: string[]) => new Child(app.command("app.js", stores.path, ...args), env).line();
          return { server, run };
        };
        const [home, old, other] = await Promise.all([start(root), start(copy.path), start(root)]);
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
