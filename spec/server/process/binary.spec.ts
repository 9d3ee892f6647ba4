import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { compileBinary } from "../../../scripts/release/executable.ts";
import type { TargetName } from "../../../scripts/release/prebuild.ts";
import { Store } from "../../../src/index.ts";
import { targetName } from "../../../src/native/platform.ts";
import { copyPackage } from "../../support/package.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

const folder = temporaryFolder("binary");
const stores = new TestFolder();
const binary = join(folder.path, "plasmid");
beforeAll(async () => {
  const source = join(folder.path, "source");
  copyPackage(source);
  symlinkSync(join(root, "node_modules"), join(source, "node_modules"));
  await compileBinary(targetName() as TargetName, source, binary);
  renameSync(source, join(folder.path, "gone"));
}, 120_000);
afterAll(() => {
  folder[Symbol.dispose]();
  stores[Symbol.dispose]();
});

test("the binary serves a store without the package, and its commands use the store", async () => {
  const directory = join(stores.path, "objects");
  const env = { PLASMID_DIRECTORY: directory, XDG_CACHE_HOME: join(folder.path, "cache") };
  const flags = ["--capacity", "16MiB", "--max-expansion", "24"];
  await using server = await ServeProcess.startProgram([binary], directory, flags, env);
  expect(await (await server.fetch("/healthz")).json()).toMatchObject({ status: "ok", pid: server.child.pid });
  const plasmid = (args: string[]) =>
    Bun.spawnSync([binary, ...args], { cwd: "/", env, stdin: Buffer.from('"hello"') });
  expect(plasmid(["put", "greeting", "--store", "main", "--json", "--no-pin"]).exitCode).toBe(0);
  expect(plasmid(["get", "greeting", "--store", "main", "--json"]).stdout.toString()).toBe('"hello"\n');
  expect((await (await server.fetch("/")).text()).startsWith("<!doctype html>")).toBe(true);
  // The housekeeping thread does this work. It is a separate entry in the binary.
  const evicted = await server.fetch("/v1/stores/main/objects/greeting/evict", { method: "POST" });
  expect(evicted.status).toBe(204);
  // A converter is the binary itself, and the thread that limits its memory is another entry.
  const body = `[${Array(100_000).fill('{"\\u003999":0}')}]`;
  const hostile = { method: "PUT", headers: { "content-type": "application/json" }, body };
  expect((await server.fetch("/v1/stores/main/objects/large", hostile)).status).toBe(413);
  // The tables of this encoding are loaded on demand.
  const korean = { "content-type": "text/csv; charset=windows-949" };
  const csv = { method: "PUT", headers: korean, body: Buffer.from("id\n\x8c\x63\n", "latin1") };
  expect((await server.fetch("/v1/stores/main/objects/ids?as=set&header", csv)).status).toBe(201);
  expect(await (await server.fetch("/v1/stores/main/objects/ids?entry=똠")).json()).toBe(true);
  // Messages contain names of classes, which the compiler could shorten.
  using store = Store.open("main", { directory });
  store.put([store.put(1)], { name: "containing", pin: true });
  const asMessage = { headers: { accept: "application/x-plasmid" } };
  const refused = await server.fetch("/v1/stores/main/objects/containing", asMessage);
  expect(await refused.text()).toContain("ObjectRef object");

  server.child.kill("SIGTERM");
  expect(await server.child.exited).toBe(0);
}, 120_000);

const PROGRAM = `
import { Pool, task } from "plasmid-store/tasks";
const double = task(import.meta, "double", (x: number) => x * 2);
if (import.meta.main) {
  await using pool = await Pool.connect("main");
  console.log(await pool.get(double.submit(21)));
}`;

test("the binary runs tasks from modules next to the installed package", async () => {
  const app = join(folder.path, "app");
  const directory = join(stores.path, "tasks");
  mkdirSync(join(app, "node_modules"), { recursive: true });
  writeFileSync(join(app, "main.ts"), PROGRAM);
  const env = { PLASMID_DIRECTORY: directory, XDG_CACHE_HOME: join(folder.path, "cache") };
  const args = ["--capacity", "16MiB", "--workers", "1", "--modules", app];
  await using refused = await ServeProcess.startProgram([binary], directory, args, env);
  expect(await refused.child.exited).not.toBe(0);
  expect(refused.log).toContain("Install it there");

  symlinkSync(root, join(app, "node_modules", "plasmid-store"));
  await using server = await ServeProcess.startProgram([binary], directory, args, env);
  expect(server.log).toContain(" ready ");
  const program = Bun.spawnSync([process.execPath, "main.ts"], { cwd: app, env: { ...process.env, ...env } });
  expect(`${program.stdout}${program.stderr}`).toBe("42\n");
}, 60_000);
