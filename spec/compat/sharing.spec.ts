import { afterEach, describe, expect, test } from "bun:test";
import { closeSync, existsSync, openSync, readdirSync, readFileSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import { version } from "../../package.json";
import { root } from "../../scripts/paths.ts";
import { type ObjectRef, Store, VersionError } from "../../src/index.ts";
import protocol from "../../src/tasks/protocol.json" with { type: "json" };
import { output, precompileProgram, run } from "../cli/plasmid.ts";
import { endPython, python, runPython } from "../python/python.ts";
import { ServeProcess } from "../server/serve.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { Child, startProcess } from "../store/process.ts";
import { temporaryFolder } from "../support/program.ts";
import { installForTests } from "./installed.ts";
import { env } from "./live.ts";
import { LAST_RELEASE, releaseOf } from "./releases.ts";

// Releases with different sharing numbers never have a store open together.

cleanUpAfterEach();
afterEach(() => {
  for (const name of Store.list({ directory })) Store.destroy(name, { directory });
});
precompileProgram();

/** 0.8 knows no sharing numbers, and is kept out by other means. */
const OTHERS = [releaseOf("0.8"), LAST_RELEASE].filter(release => release.runs);
const fileOf = (name: string) => join(directory, `${encodeURIComponent(name)}.plasmid`);
const open = (name: string) => freshStore({ capacity: undefined }, name);
const OWN = `This process runs ${version}`;

/** Offsets in a store's file; see docs/internals/format.md. */
const [LAYOUT, SHARING, CLIENTS_AT, RELEASE, CLIENT_RELEASE] = [8, 10, 48, 272, 176];

function readAt(name: string, at: number): Buffer {
  const [fd, bytes] = [openSync(fileOf(name), "r"), Buffer.alloc(8)];
  readSync(fd, bytes, 0, 8, at);
  closeSync(fd);
  return bytes;
}

function writeAt(name: string, at: number, bytes: NodeJS.ArrayBufferView): void {
  const fd = openSync(fileOf(name), "r+");
  writeSync(fd, bytes, 0, bytes.byteLength, at);
  closeSync(fd);
}

const sharingOf = (name: string) => readAt(name, SHARING).readUInt16LE();

/** Commands that only read the store `app`. */
const LOOKS = [
  "ls",
  "ls --store app",
  "stat app",
  "top app",
  "get a --store app",
  "holders --store app",
  "wait a --store app",
  "watch app",
  "channels app",
  "channels app jobs",
  "fsck app",
  "cp a --store app --to other",
];

describe.each(OTHERS.map(release => [release.name, release] as const))("beside release %s", (_, release) => {
  const described = release.sharing === 0 ? "0.8 or earlier" : `${release.name}.0`;
  const installed = installForTests(release);
  const library = () => join(installed.path, "build", "release", "libplasmid.so");

  /** Starts a process of the release, which evaluates each line and prints the result or the error's code. */
  function startOld() {
    const child = new Child(
      [
        process.execPath,
        "-e",
        `const { Store } = await import(${JSON.stringify(join(installed.path, "src/index.ts"))});
        const open = (name, options) => Store.open(name, { directory: ${JSON.stringify(directory)}, ...options });
        let store;
        for await (const line of console) {
          const result = await (async () => eval(line))().catch(error => error.code ?? String(error));
          require("node:fs").writeSync(1, JSON.stringify(result ?? null) + "\\n");
        }`,
      ],
      env,
    );
    return Object.assign(child, {
      evaluate: async (code: string): Promise<unknown> => JSON.parse(await child.ask(code)),
    });
  }

  async function startApp(options = {}) {
    const old = startOld();
    const created = `store = open("app", ${JSON.stringify({ capacity: "2MiB", ...options })})`;
    expect(await old.evaluate(`${created}; void store.put("old", { name: "a", pin: true })`)).toBe(null);
    return old;
  }

  const runOldCommand = (...args: string[]) =>
    Bun.$`${process.execPath} ${join(installed.path, "src/cli/main.ts")} ${args} --directory ${directory}`
      .env(env)
      .quiet();

  test("a store that it has open is refused, and taken over once it has been killed", async () => {
    const old = await startApp();
    const message = `is open in process ${old.pid}, which runs plasmid-store ${described}. ${OWN}`;
    expect(() => open("app")).toThrow(VersionError);
    expect(() => open("app")).toThrow(message);
    expect(() => open("app")).toThrow("stop all its processes");
    expect(() => Store.open("app", { directory, convert: false })).toThrow(message);
    expect(await run(["rm", "a", "--store", "app"])).toMatchObject({ code: 1, err: expect.stringContaining(message) });
    expect(await startOld().evaluate(`{ using again = open("app"); again.check(); again.peek("a") }`)).toBe("old");
    await old.kill();
    const store = open("app");
    expect([store.peek("a"), sharingOf("app")]).toEqual(["old", protocol.sharing]);
    store.check();
  });

  if (release.sharing === 0)
    test("the large unnamed objects that it has marked in `name_hash` stay readable, and make room for names", async () => {
      const old = await startApp();
      await old.evaluate("void (globalThis.held = [1, 2, 3, 4].map(i => store.put(new Uint8Array(300_000).fill(i))))");
      // Only a container holds the first one. Any string of a ref would have cleared its mark.
      await old.evaluate(`void store.put([held[0]], { name: "box", pin: "name" })`);
      await old.kill();
      const store = open("app");
      store.check();
      const marked = [...store.objects()].filter(({ ref }) => /^plasmid:[\da-f]{24}5a7e/.test(ref));
      expect(marked.map(({ ref }) => store.lease<Uint8Array>(ref).use(bytes => bytes[0])).sort()).toEqual([1, 2, 3, 4]);
      for (let i = 0; i < 5; i++) store.put(new Uint8Array(300_000).fill(i), { name: `new/${i}` })[Symbol.dispose]();
      for (let i = 0; i < 5; i++) expect(store.lease<Uint8Array>(`new/${i}`).use(bytes => bytes[0])).toBe(i);
      const [contained] = store.peek<ObjectRef<Uint8Array>[]>("box")!;
      expect([store.peek("a"), store.peek(contained!)![0], store.stats().quarantinedTotal]).toEqual(["old", 1, 0]);
      store.check();
    });

  test("it refuses a store of this release, and its sweep spares one that is in use", async () => {
    using spill = temporaryFolder("spill");
    const store = freshStore({ capacity: "1MiB", spill: spill.path, lifetime: "last-close" }, "app");
    const refs = [1, 2, 3, 4].map(i => store.put(new Uint8Array(400_000).fill(i), { pin: true }));
    expect(await startOld().evaluate(`open("app")`)).toBe("ERR_PLASMID_VERSION");
    await runOldCommand("sweep", "--spill", spill.path);
    expect(refs.map(ref => store.lease(ref).use(bytes => bytes[0]))).toEqual([1, 2, 3, 4]);
  });

  test.each([
    ["has adopted spilling", 0x107, false, true],
    ["has overflowed", 0x107, true, false],
    ["has overflowed and adopted spilling", 0x207, true, true],
  ])("a store that %s is taken over with its files", async (_, layout, overflows, spills) => {
    using disk = temporaryFolder("disk");
    const old = await startApp();
    const overflow = `import(${JSON.stringify(join(installed.path, "src/store/access.ts"))}).then(({ attachmentOf }) => {
      const { core, at } = attachmentOf(store).segment;
      return core.plasmid_overflow(at, Buffer.from(${JSON.stringify(`${disk.path}\0`)}), 2 ** 30, 0) >= 0;
    })`;
    if (overflows) expect(await old.evaluate(overflow.replaceAll("\n", " "))).toBe(true);
    if (spills) await old.evaluate(`void open("app", { spill: ${JSON.stringify(disk.path)} })`);
    const count = spills ? 8 : 2;
    for (let i = 0; i < count; i++)
      expect(
        await old.evaluate(`void store.put(new Uint8Array(400_000).fill(${i}), { name: "${i}", pin: true })`),
      ).toBe(null);
    await old.kill();
    expect(readAt("app", LAYOUT).readUInt32LE()).toBe(layout + (release.sharing << 16));
    const store = open("app");
    for (let i = 0; i < count; i++) expect(store.lease<Uint8Array>(`${i}`).use(bytes => bytes.at(-1))).toBe(i);
    expect([readAt("app", LAYOUT).readUInt16LE(), sharingOf("app")]).toEqual([layout, protocol.sharing]);
    store.check();
    Store.destroy("app", { directory });
    expect(readdirSync(disk.path)).toEqual([]);
  });

  test("looking leaves its store unchanged, and lists the other stores", async () => {
    release.restoreStore(directory, "app");
    freshStore({ capacity: "1MiB" }, "other");
    using folder = temporaryFolder("save");
    const before = readFileSync(fileOf("app"));
    const message = `belongs to plasmid-store ${described}. ${OWN}`;
    expect(() => Store.open("app", { directory, convert: false })).toThrow(message);
    for (const line of [...LOOKS, `save app ${join(folder.path, "app.save")}`]) {
      const { code, out, err } = await run(line.split(" "));
      expect({ line, code, err }).toEqual({ line, code: 1, err: expect.stringContaining(message) });
      if (line === "ls") expect(out).toContain("other");
    }
    await output(["sweep"]);
    expect(Store.list({ directory })).toEqual(["app", "other"]);
    expect(readFileSync(fileOf("app")).equals(before)).toBe(true);
    expect(await startOld().evaluate(`open("app").contains("a")`)).toBe(true);
  }, 60_000);

  test("it can open its store at any moment while this release looks", async () => {
    const old = await startApp();
    await old.evaluate("store.close()");
    const looker = startProcess(({ plasmid, say }, directory) => {
      for (say("ready"); ;) {
        try {
          plasmid.Store.open("app", { directory, convert: false });
        } catch {}
      }
    }, directory);
    await looker.line();
    expect(await old.evaluate(`for (let i = 0; i < 200; i++) open("app").close()`)).toBe(null);
  });

  test.each(["touch a", "pin a", "rm a", "cp a --to app --as b", "channels app jobs --purge", "put b -"])(
    "plasmid %s takes its store over",
    async line => {
      release.restoreStore(directory, "app");
      const { code, err } = await run([...line.split(" "), "--store", "app"], "1");
      expect([code, sharingOf("app")], err).toEqual([0, protocol.sharing]);
    },
  );

  test("if both open a store at the same moment, exactly one release gets it", async () => {
    const old = startOld();
    const own = Array.from({ length: 3 }, () =>
      startProcess(async ({ plasmid, say, hear }, directory) => {
        for (say("ready"); await hear();) {
          try {
            using _ = plasmid.Store.open("app", { directory });
            say("open");
            await hear();
          } catch (error) {
            say((error as { code: string }).code);
            await hear();
          }
          say("closed");
        }
      }, directory),
    );
    for (const child of own) await child.line();
    for (let round = 0; round < 12; round++) {
      await old.evaluate(`open("app", { capacity: "1MiB" }).close()`);
      const openOld = () => old.evaluate(`store = open("app"); "open"`);
      const early = round % 2 === 0 ? openOld() : undefined;
      const ours = Promise.all(own.map(child => child.ask("open")));
      const theirs = await (early ?? openOld());
      const expected = theirs === "open" ? "ERR_PLASMID_VERSION" : "open";
      expect(["open", "ERR_PLASMID_VERSION"]).toContain(theirs as string);
      expect(await ours).toEqual([expected, expected, expected]);
      await Promise.all([old.evaluate("store?.close()"), ...own.map(child => child.ask("close"))]);
      Store.destroy("app", { directory });
    }
  }, 60_000);

  test("destroy ends its store, also while that is open", async () => {
    using spill = temporaryFolder("spill");
    const old = await startApp({ spill: spill.path });
    await output(["destroy", "app"]);
    expect(await old.evaluate("store.put(1)")).toBe("ERR_PLASMID_DESTROYED");
    expect([existsSync(fileOf("app")), readdirSync(spill.path)]).toEqual([false, []]);
  });

  test("a sweep removes its last-close store only once that is abandoned", async () => {
    const old = await startApp({ lifetime: "last-close" });
    await output(["sweep"]);
    expect(await old.evaluate(`open("app").peek("a")`)).toBe("old");
    await old.kill();
    await output(["sweep"]);
    expect(existsSync(fileOf("app"))).toBe(false);
  });

  test("a server refuses its store while that is open, and only looks at its caches", async () => {
    const old = startOld();
    await old.evaluate(`store = open("main", { capacity: "1MiB" })`);
    expect(await run(["serve", "main"])).toMatchObject({ code: 1, err: expect.stringContaining(`process ${old.pid}`) });
    await old.kill();
    release.restoreStore(directory, "cache/app");
    await using server = await ServeProcess.start(directory, []);
    const { caches } = (await (await server.fetch("/v1/caches")).json()) as { caches: unknown[] };
    expect(caches).toMatchObject([{ name: "app", error: expect.stringContaining(described) }]);
    expect([sharingOf("main"), sharingOf("cache/app")]).toEqual([protocol.sharing, release.sharing]);
  }, 60_000);

  test("its core is refused as PLASMID_LIBRARY", async () => {
    const program = `require(${JSON.stringify(join(root, "src/index.ts"))}).Store.open("app", { directory: ${JSON.stringify(directory)} })`;
    const { stderr } = Bun.spawnSync([process.execPath, "-e", program], {
      env: { ...env, PLASMID_LIBRARY: library() },
    });
    expect([stderr.toString(), existsSync(fileOf("app"))]).toEqual([expect.stringContaining("PlatformError"), false]);
  });

  test.skipIf(python === undefined)("Python refuses its open store and takes over an unused one", async () => {
    const old = await startApp();
    const { stderr } = await endPython("Store.open(name)", "app");
    expect(stderr).toContain("VersionError");
    expect(stderr).toContain(`process ${old.pid}, which runs plasmid-store ${described}. ${OWN}`);
    await old.kill();
    expect(await runPython(`say(Store.open(name).get("a"))`, "app")).toBe("old");
  });

  test.skipIf(python === undefined)("Python refuses its core", () => {
    const variables = { ...env, PYTHONPATH: join(root, "python"), PLASMID_LIBRARY: library() };
    const { stderr } = Bun.spawnSync([python!, "-c", "import plasmid_store"], { env: variables });
    expect(stderr.toString()).toContain(
      `VersionError: The library ${library()} belongs to plasmid-store ${described}, but this Python package is ${version}`,
    );
  });
});

describe("a store of a later release", () => {
  /** Returns a process that has the store open, and passes for one of release 3.14.1 with this sharing number. */
  async function startLater(sharing: number, lifetime: "explicit" | "last-close" = "explicit"): Promise<Child> {
    const child = startProcess(
      async ({ plasmid, say, hear }, directory, lifetime) => {
        using store = plasmid.Store.open("app", { directory, capacity: "1MiB", lifetime });
        store.put("later", { name: "a", pin: true });
        say("ready");
        await hear();
      },
      directory,
      lifetime,
    );
    await child.line();
    for (const at of [RELEASE, readAt("app", CLIENTS_AT).readUInt32LE() + CLIENT_RELEASE])
      writeAt("app", at, Uint32Array.of(3_014_001));
    writeAt("app", SHARING, Uint16Array.of(sharing));
    return child;
  }

  test("is shared if it has the same number", async () => {
    await startLater(protocol.sharing);
    expect(open("app").peek("a")).toBe("later");
  });

  test("is refused if it has a higher number, also when nobody has it open", async () => {
    const later = await startLater(protocol.sharing + 1);
    expect(() => open("app")).toThrow(`is open in process ${later.pid}, which runs plasmid-store 3.14.1. ${OWN}`);
    await later.kill();
    const before = readFileSync(fileOf("app"));
    expect(() => open("app")).toThrow(VersionError);
    expect(() => open("app")).toThrow(/belongs to plasmid-store 3\.14\.1\..*Upgrade this process/);
    expect(await run(["rm", "a", "--store", "app"])).toMatchObject({ code: 1, err: expect.stringContaining("3.14.1") });
    expect(readFileSync(fileOf("app")).equals(before)).toBe(true);
  });

  test("is spared by a sweep, but can be destroyed", async () => {
    await (await startLater(protocol.sharing + 1, "last-close")).kill();
    await output(["sweep"]);
    expect(Store.list({ directory })).toEqual(["app"]);
    await output(["destroy", "app"]);
    expect(Store.list({ directory })).toEqual([]);
  });
});
