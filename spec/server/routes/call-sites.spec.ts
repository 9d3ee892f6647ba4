import { expect, test } from "bun:test";
import { closeSync, openSync, readdirSync, readFileSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { updateMemoryCore } from "../../../scripts/build/memory-core.ts";
import { root } from "../../../scripts/paths.ts";
import { runStepsAsync } from "../../../src/base/async/steps.ts";
import { Store } from "../../../src/index.ts";
import { isMemoryFile } from "../../../src/native/memory-file.ts";
import { publishSite, siteSteps } from "../../../src/store/admin/site-file.ts";
import { temporaryFolder } from "../../support/program.ts";
import { TestServer } from "../client.ts";

// The first build of the core can take longer than a test may.
await updateMemoryCore();

async function siteOf(server: TestServer, name: unknown): Promise<string | undefined> {
  const response = await server.fetch(`/v1/stores/main/preview?name=${encodeURIComponent(String(name))}`);
  expect(response.status).toBe(200);
  return ((await response.json()) as { object: { site?: string } }).object.site;
}

function siteFilesOf(pid: number): string[] {
  const paths = readdirSync(`/proc/${pid}/fd`).map(descriptor => `/proc/${pid}/fd/${descriptor}`);
  return paths.filter(path => isMemoryFile(path, "plasmid-call-sites-1"));
}

/** Runs lines from line 3 of `program.ts` on, and then blocks the program's thread until it is killed. */
async function start(directory: string, lines: string, env = {}) {
  const folder = temporaryFolder("sites");
  const path = join(folder.path, "program.ts");
  writeFileSync(
    path,
    `import { Store } from ${JSON.stringify(join(root, "src", "index.ts"))};
    const open = callSites => (globalThis.kept = Store.open("main", { directory: ${JSON.stringify(directory)}, callSites }));
    ${lines}
    if (Bun.isMainThread) { console.log("ready"); Bun.sleepSync(60_000); }`,
  );
  const child = Bun.spawn([process.execPath, path], { env: { ...process.env, ...env }, stderr: "ignore" });
  expect((await child.stdout.getReader().read()).done).toBe(false);
  const kill = async () => {
    child.kill("SIGKILL");
    await child.exited;
    folder[Symbol.dispose]();
  };
  return { pid: child.pid, kill, [Symbol.asyncDispose]: kill };
}

test("the server reads the call sites of a blocked program, until it is killed", async () => {
  await using server = await TestServer.start();
  await using program = await start(
    server.directory,
    `const store = open(true); store.put(1, { name: "one", pin: true });
    await store.putAsync(2, { name: "two", pin: true });
    store.allocate(Uint8Array, 5, { name: "three", pin: true }).seal();`,
  );
  expect(await siteOf(server, "one")).toContain("program.ts:3:");
  expect(await siteOf(server, "two")).toContain("program.ts:4:");
  expect(await siteOf(server, "three")).toContain("program.ts:5:");
  await program.kill();
  expect(await siteOf(server, "one")).toBeUndefined();
});

test("a program has no call-site file without the option", async () => {
  await using server = await TestServer.start();
  await using plain = await start(server.directory, `open(false).put(1, { name: "one", pin: true });`);
  expect(siteFilesOf(plain.pid)).toEqual([]);
  expect(await siteOf(server, "one")).toBeUndefined();
});

test("a program with in-process stores has no call-site file", async () => {
  await using alone = await start("/stores", "open(true).put(1);", { PLASMID_BACKEND: "memory" });
  expect(siteFilesOf(alone.pid)).toEqual([]);
});

test("the threads of a program share one file", async () => {
  await using server = await TestServer.start();
  await using program = await start(
    server.directory,
    `open(true).put(1, { name: Bun.isMainThread ? "first" : "second", pin: true });
    if (Bun.isMainThread) await new Promise(resolve => { new Worker(import.meta.path).onmessage = resolve; });
    else { postMessage("done"); setInterval(() => {}, 1000); }`,
  );
  expect(await siteOf(server, "second")).toContain("program.ts:3:");
  expect(siteFilesOf(program.pid)).toHaveLength(1);
});

test("a reused slot never reports the previous object's call site, and call sites add no objects", async () => {
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory, callSites: true });
  using ref = store.put(1);
  expect([...store.objects()].map(({ site }) => site)).toEqual([(await siteOf(server, ref))!]);
  const later = ref.toString().replace(/:\w+/, `:${"0".repeat(32)}`);
  expect(await runStepsAsync(siteSteps({ pid: process.pid }, "main", later))).toBeUndefined();
});

test("the file is bounded, keeps the end of a long site, and a damaged record is not used", async () => {
  const ref = `plasmid:${"1".repeat(32)}@4000000000`;
  const read = () => runStepsAsync(siteSteps({ pid: process.pid }, "main", ref));
  publishSite("main", ref, "x".repeat(247));
  expect(await read()).toBe("x".repeat(247));
  publishSite("main", ref, `${"é".repeat(500)}/end.ts:1:2`);
  expect(await read()).toBe(`…${"é".repeat(116)}/end.ts:1:2`);
  const path = siteFilesOf(process.pid)[0]!;
  const bytes = readFileSync(path);
  expect(bytes.length).toBeLessThanOrEqual(16 * 2 ** 20);
  const file = openSync(path, "r+");
  writeSync(file, "X", bytes.indexOf("/end.ts:1:2"));
  closeSync(file);
  expect(await read()).toBeUndefined();
});
