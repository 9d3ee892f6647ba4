// The last release has another sharing number, so its clients, servers and workers and ours refuse each other.
import { describe, expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { Store } from "../../src/index.ts";
import { OWN_RELEASE } from "../../src/tasks/protocol/release.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { installForTests } from "./installed.ts";
import { type App, createApp, env, serve } from "./live.ts";
import { LAST_RELEASE } from "./releases.ts";

const PROGRAMS = {
  "app.js": `
    import { actor, isWorker, Pool, task } from "plasmid-store/tasks";
    export const one = task(import.meta, "one", () => 1);
    export const Thing = actor(import.meta, "Thing", class {});
    if (!isWorker) {
      const report = error => console.log(error.code, error.message);
      const pool = await Pool.connect("main", { directory: process.argv[2] }).catch(report);
      await pool?.run(one).catch(report);
      if (pool) await Thing.create().catch(report);
      await pool?.close();
    }`,
};

const WORKERS = ["--capacity", "16MiB", "--workers", "1"];
const MISMATCH = `has release ${LAST_RELEASE.name}.0 (sharing number ${LAST_RELEASE.sharing}), which cannot work with release ${OWN_RELEASE.release}`;
const REVERSE_MISMATCH = `has release ${OWN_RELEASE.release} (sharing number ${OWN_RELEASE.sharing}), which cannot work with release ${LAST_RELEASE.name}.0`;

async function linesOf(app: App, directory: string): Promise<string[]> {
  const child = Bun.spawn(app.command("app.js", directory), { env, stderr: "inherit" });
  return (await child.stdout.text()).trim().split("\n");
}

describe.skipIf(!LAST_RELEASE.runs)(`release ${LAST_RELEASE.name}`, () => {
  const last = installForTests(LAST_RELEASE);

  test.each(["client", "server"])(
    "as the %s of a pool is refused",
    async role => {
      const [ofClient, ofServer] = role === "client" ? [last.path, root] : [root, last.path];
      using stores = new TestFolder();
      using app = createApp(ofClient, PROGRAMS);
      await using _server = await serve(ofServer, stores.path, WORKERS);
      const [line] = await linesOf(app, stores.path);
      expect(line).toStartWith("ERR_PLASMID_VERSION");
      expect(line).toMatch(/the client, process \d+, has release/);
      expect(line).toContain(role === "client" ? MISMATCH : REVERSE_MISMATCH);
    },
    60_000,
  );

  test.each(["package under --modules", "server"])(
    "as the %s keeps the server from starting",
    async role => {
      const isServer = role === "server";
      using stores = new TestFolder();
      using app = createApp(isServer ? root : last.path, PROGRAMS);
      const started = serve(isServer ? last.path : root, stores.path, [...WORKERS, "--modules", app.path]);
      const detail = isServer ? REVERSE_MISMATCH : MISMATCH;
      await expect(started).rejects.toThrow(detail);
      expect(Store.list({ directory: stores.path })).toEqual([]);
    },
    60_000,
  );

  test("in a bundle under --modules fails tasks and actors", async () => {
    using stores = new TestFolder();
    using old = createApp(last.path, PROGRAMS);
    using app = createApp(root, PROGRAMS);
    const bundle = join(old.path, "out", "app.js");
    // The recorded sources declare their own `require`, whose calls the bundler would not follow.
    const load: Bun.OnLoadCallback = async ({ path }) => ({
      contents: (await Bun.file(path).text()).replace("var {require}=import.meta;", ""),
    });
    const plugin: Bun.BunPlugin = { name: "require", setup: build => void build.onLoad({ filter: /\.ts$/ }, load) };
    const entrypoints = [join(old.path, "app.js")];
    await Bun.build({ entrypoints, outdir: join(old.path, "out"), target: "bun", plugins: [plugin] });
    await using _server = await ServeProcess.start(stores.path, [
      ...WORKERS,
      "--modules",
      bundle,
      "--modules",
      app.path,
    ]);
    const lines = await linesOf(app, stores.path);
    expect(lines).toEqual([expect.any(String), expect.any(String)]);
    for (const line of lines) {
      expect(line).toStartWith("ERR_PLASMID_VERSION");
      expect(line).toContain(`${bundle} ${MISMATCH}`);
    }
  }, 60_000);
});
