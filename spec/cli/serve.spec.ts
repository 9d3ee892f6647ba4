import { afterEach, expect, test } from "bun:test";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Subprocess } from "bun";
import { VERSION_INFO } from "../../src/server/process/version.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { outputOf } from "../support/child-output.ts";
import { isLong } from "../support/long.ts";
import { temporaryFolder } from "../support/program.ts";
import { precompileProgram, run, start } from "./plasmid.ts";

const servers: Subprocess[] = [];
cleanUpAfterEach();
if (!isLong) precompileProgram();
afterEach(async () => {
  for (const server of servers.splice(0)) {
    server.kill("SIGKILL");
    await server.exited;
  }
});

/** Starts a server, and returns the line of its log that reports readiness, and what follows it. */
async function serve(
  args: readonly string[],
): Promise<{ server: Subprocess; ready: string; rest: () => Promise<string> }> {
  const server = start(["serve", ...args]);
  servers.push(server);
  const reader = server.stderr.pipeThrough(new TextDecoderStream()).getReader();
  let log = "";
  const readyLine = /^.*\bready\b.*\n/m;
  while (!readyLine.test(log)) {
    const { done, value } = await reader.read();
    if (done) throw new Error(`the server ended: ${log}`);
    log += value;
  }
  const { 0: ready, index } = readyLine.exec(log)!;
  const rest = async () => {
    let text = log.slice(index + ready.length);
    for (let part = await reader.read(); !part.done; part = await reader.read()) text += part.value;
    return text;
  };
  return { server, ready, rest };
}

for (const signal of ["SIGTERM", "SIGINT"] as const) {
  test(`serve prints its address, answers ping, and stops at ${signal}`, async () => {
    const store = freshStore();
    const { server, ready, rest } = await serve([store.name]);
    const socket = join(directory, "serve.sock");
    expect(ready).toContain(`unix:${socket}`);
    expect(await run(["ping"])).toMatchObject({ code: 0, out: expect.stringContaining("is ready") });
    expect(JSON.parse((await run(["ping", "--socket", socket, "--json"])).out)).toMatchObject({ ready: true });
    server.kill(signal);
    expect(await rest()).toContain("stopped");
    expect(await server.exited).toBe(0);
    expect(existsSync(socket)).toBe(false);
    expect(await run(["ping"])).toMatchObject({
      code: 1,
      out: "",
      err: expect.stringContaining("no server is listening there"),
    });
  });
}

test("ping checks the token against a server on TCP", async () => {
  using folder = temporaryFolder("ping");
  const [tokens, wrong] = [join(folder.path, "tokens"), join(folder.path, "wrong")];
  writeFileSync(tokens, "# of the test\nread 0123456789abcdef\n", { mode: 0o600 });
  writeFileSync(wrong, "read fedcba9876543210\n", { mode: 0o600 });
  const { ready } = await serve([freshStore().name, "--listen", "127.0.0.1:0", "--token-file", tokens]);
  const url = /http:[^"]+/.exec(ready)![0];
  expect((await run(["ping", "--url", url])).code).toBe(0);
  expect((await run(["ping", "--url", url, "--token-file", tokens])).code).toBe(0);
  expect(await run(["ping", "--url", url, "--token-file", wrong])).toMatchObject({
    code: 1,
    err: expect.stringContaining("status 401"),
  });
});

test("serve reads options from flags, the environment and a file, and --print-config shows each source", async () => {
  using folder = temporaryFolder("config");
  const file = join(folder.path, "plasmid.toml");
  writeFileSync(file, 'stores = ["a", "b"]\ncapacity = "2MiB"\nlog = "json"\n');
  const child = start(["serve", "--config", file, "--print-config", "--spill-to", "50%"], { PLASMID_CAPACITY: "3MiB" });
  const printed = (await outputOf(child)).stdout;
  expect(printed).toContain(`stores = ["a","b"]  # ${file}:1\n`);
  expect(printed).toContain('capacity = "3MiB"  # PLASMID_CAPACITY\n');
  expect(printed).toContain('spill-to = "50%"  # --spill-to\n');
  expect(Bun.TOML.parse(printed)).toMatchObject({ log: "json", "max-body": "64MiB" });
});

test("a wrong option of serve causes a one-line error and exit code 2", async () => {
  using folder = temporaryFolder("config");
  const file = join(folder.path, "plasmid.toml");
  writeFileSync(file, '\ncapactiy = "2MiB"\n');
  for (const [args, message] of [
    [["--config", file, "main"], `${file}:2:1: unknown key "capactiy"; did you mean "capacity"?`],
    [["main", "--capacity", "much"], "capacity (--capacity)"],
    [["main", "--listen", "127.0.0.1:0"], "needs a token-file"],
    [[], "no store is named"],
  ] as const) {
    const { code, out, err } = await run(["serve", ...args]);
    expect([code, out, err.trimEnd().split("\n").length]).toEqual([2, "", 1]);
    expect(err).toContain(message);
  }
});

test("serve fails with exit code 1 and the reason when another server uses the store or the socket", async () => {
  const { name } = freshStore();
  const { server } = await serve([name]);
  const other = freshStore().name;
  expect(await run(["serve", name])).toMatchObject({
    code: 1,
    err: `plasmid: the store "${name}" already has a server: process ${server.pid}\n`,
  });
  expect(await run(["serve", other])).toMatchObject({
    code: 1,
    err: expect.stringContaining("choose another --socket"),
  });
});

test("serve refuses a --socket path that is another kind of file, and keeps the file", async () => {
  using folder = temporaryFolder("socket");
  const notes = join(folder.path, "notes.txt");
  writeFileSync(notes, "mine");
  const { code, err } = await run(["serve", freshStore().name, "--socket", notes]);
  expect([code, err]).toEqual([2, `plasmid: ${notes} exists and is not a socket: choose another --socket\n`]);
  expect(readFileSync(notes, "utf8")).toBe("mine");
});

test("a server keeps running after the reader of its log has exited", async () => {
  const server = start(["serve", freshStore().name]);
  servers.push(server);
  const reader = server.stderr.getReader();
  await reader.read();
  await reader.cancel();
  server.kill("SIGHUP");
  expect((await run(["ping"])).code).toBe(0);
  server.kill("SIGTERM");
  expect(await server.exited).toBe(0);
});

test("serve --json prints its options and its log as JSON", async () => {
  const { name } = freshStore();
  const { out } = await run(["serve", name, "--max-body", "1MiB", "--print-config", "--json"]);
  expect(JSON.parse(out)).toMatchObject({
    "max-body": { value: "1MiB", from: "--max-body" },
    listen: { value: null, from: "default" },
  });
  const { server, ready } = await serve([name, "--json"]);
  server.kill();
  expect(JSON.parse(ready)).toMatchObject({ event: "ready", ...VERSION_INFO });
});
