import { expect, test } from "bun:test";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Store } from "../../src/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { COMMAND, node, output, run, start } from "./plasmid.ts";

cleanUpAfterEach();

test("save and load transfer a store through a file or a pipe", async () => {
  using folder = temporaryFolder("save");
  const file = join(folder.path, "store");
  const store = freshStore();
  const inner = store.put(new Uint8Array(100_000).fill(3));
  store.put({ inner }, { name: "outer", pin: true });
  const saved = await run(["save", store.name, file]);
  expect(saved).toEqual({ code: 0, out: "", err: `${store.name}: 2 objects saved, 97.9 KiB\n` });
  expect(readdirSync(folder.path)).toEqual(["store"]);
  Store.destroy(store.name, { directory });
  expect(await output(["load", file])).toBe(`${store.name}: 2 objects loaded\n`);
  using loaded = Store.open(store.name, { directory, mustExist: true });
  expect(loaded.peek(loaded.peek<{ inner: typeof inner }>("outer")!.inner)).toEqual(new Uint8Array(100_000).fill(3));
  expect(loaded.stats().capacity).toBe(16 * 2 ** 20);
  const other = freshStore();
  expect(await output(["load", "-", other.name, "--json"], readFileSync(file))).toBe(
    `{"name":"${other.name}","objects":2}\n`,
  );
});

test("a failed or interrupted load leaves nothing behind", async () => {
  using folder = temporaryFolder("load");
  const file = join(folder.path, "store");
  const store = freshStore();
  store.put(new Uint8Array(100_000).fill(1), { name: "a" });
  store.put(new Uint8Array(100_000).fill(2), { name: "b" });
  await run(["save", store.name, file]);
  const half = readFileSync(file).subarray(0, 150_000);
  writeFileSync(file, half);
  const target = freshStore();
  expect(await run(["load", file, target.name])).toMatchObject({
    code: 1,
    err: expect.stringContaining("cut off at byte 150000"),
  });
  expect([...target.objects()].filter(({ state }) => state === "sealed")).toEqual([]);
  const name = `interrupted/${process.pid}`;
  expect((await run(["load", file, name])).code).toBe(1);
  expect(Store.list({ directory })).not.toContain(name);
  const child = start(["load", "-", name]);
  child.stdin.write(half);
  child.stdin.flush();
  while (!Store.list({ directory }).includes(name)) await Bun.sleep(10);
  child.kill("SIGINT");
  expect(await child.exited).toBe(130);
  expect(Store.list({ directory })).not.toContain(name);
});

// Node.js resets the signals that it inherits as ignored.
test.skipIf(node !== undefined)("a command started with nohup ignores SIGHUP", async () => {
  const store = freshStore();
  const args = [...COMMAND, "wait", "later", "--store", store.name, "--directory", directory];
  const child = Bun.spawn(["sh", "-c", 'trap "" HUP; exec "$@"', "sh", ...args], { stderr: "pipe" });
  while (store.stats().clients < 2) await Bun.sleep(10);
  await Bun.sleep(100);
  child.kill("SIGHUP");
  await Bun.sleep(100);
  store.put(1, { name: "later" });
  expect(await child.exited).toBe(0);
});

test("cp of a ref gives the copy the object's name", async () => {
  const [from, to] = [freshStore(), freshStore()];
  const refs = [from.put("with", { name: "named" }), from.put("without", { pin: true })];
  const copied = await output(["cp", ...refs.map(String), "--store", from.name, "--to", to.name, "--pin", "--json"]);
  expect([to.peek("named"), [...to.objects()].map(({ name }) => name)]).toEqual(["with", ["named", undefined]]);
  expect(to.peek(to.parse(JSON.parse(copied.split("\n")[1]!).ref))).toBe("without");
});

test("cp copies contained objects, too", async () => {
  const [from, to] = [freshStore(), freshStore()];
  const inner = from.put("inner");
  from.put([inner], { name: "outer" });
  await output(["cp", "outer", "--store", from.name, "--to", to.name, "--as", "copy", "--pin"]);
  const [copy] = to.peek("copy") as [typeof inner];
  expect([to.peek(copy), copy.equals(inner)]).toEqual(["inner", false]);
  expect(await run(["cp", "none", "--store", from.name, "--to", to.name])).toMatchObject({
    code: 1,
    err: expect.stringContaining('"none"'),
  });
  expect((await run(["cp", "outer", "--store", from.name])).code).toBe(2);
});
