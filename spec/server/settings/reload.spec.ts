import { expect, test } from "bun:test";
import { copyFileSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { Store } from "../../../src/index.ts";
import { selfSigned, withoutOpenssl } from "../../support/certificate.ts";
import { until } from "../../support/until.ts";
import { AS_CLIENT, ServeProcess, TestFolder } from "../serve.ts";

const TOKENS = ["a-token-of-this-test", "another-token-of-this-test"] as const;

/** Starts a server with TLS, whose files the test can replace. */
async function start(folder: string) {
  const [tokens, old, next] = [join(folder, "tokens"), selfSigned(folder), selfSigned(`${folder}/next`)];
  writeFileSync(tokens, `write ${TOKENS[0]}\n`, { mode: 0o600 });
  const files = ["--tls-cert", old.certificate, "--tls-key", old.key, "--token-file", tokens];
  const server = await ServeProcess.start(folder, ["--capacity", "32MiB", "--listen", "127.0.0.1:0", ...files]);
  const url = /https:[^"]+/.exec(server.log)![0];
  const ask = (path: string, ca: string, token: string, init: RequestInit = {}) =>
    fetch(`${url}${path}`, { ...init, keepalive: false, tls: { ca }, headers: { authorization: `Bearer ${token}` } });
  const reload = async (event: string) => {
    server.child.kill("SIGHUP");
    await server.logged(event);
  };
  return { server, tokens, old, next, ask, reload };
}

test.skipIf(withoutOpenssl)(
  "SIGHUP replaces the certificate and the tokens without interrupting running responses",
  async () => {
    using folder = new TestFolder();
    await Bun.write(`${folder.path}/next/.keep`, "");
    const { server, tokens, old, next, ask, reload } = await start(folder.path);
    await using _ = server;
    const object = "/v1/stores/main/objects/large";
    const body = new Uint8Array(16_000_000).fill(7);
    expect((await ask(object, old.text, TOKENS[0], { method: "PUT", body })).status).toBe(201);
    const running = await ask(object, old.text, TOKENS[0]);

    writeFileSync(tokens, `write ${TOKENS[1]}\n`);
    copyFileSync(next.certificate, old.certificate);
    copyFileSync(next.key, old.key);
    await reload(" reloaded");
    expect((await ask("/v1/stores", next.text, TOKENS[1])).status).toBe(200);
    expect((await ask("/v1/stores", next.text, TOKENS[0])).status).toBe(401);
    await expect(ask("/v1/stores", old.text, TOKENS[1])).rejects.toThrow();
    expect(Bun.hash(await running.bytes())).toBe(Bun.hash(body));

    server.child.kill("SIGTERM");
    expect(await server.child.exited).toBe(0);
  },
  60_000,
);

test.skipIf(withoutOpenssl)(
  "SIGHUP changes nothing if the certificate does not match its key",
  async () => {
    using folder = new TestFolder();
    await Bun.write(`${folder.path}/next/.keep`, "");
    const { server, tokens, old, next, ask, reload } = await start(folder.path);
    await using _ = server;
    writeFileSync(tokens, `write ${TOKENS[1]}\n`);
    copyFileSync(next.key, old.key);
    await reload("not reloaded");
    expect(server.log).toContain(`${old.key} is not the key of ${old.certificate}`);
    expect((await ask("/v1/stores", old.text, TOKENS[0])).status).toBe(200);
  },
  60_000,
);

test("SIGHUP closes the open requests that a token no longer permits, and no others", async () => {
  using folder = new TestFolder();
  const file = join(folder.path, "tokens");
  const names = ["removed", "narrowed", "kept"] as const;
  const tokenOf = (name: string) => `${name}-token-of-this-test`;
  writeFileSync(file, names.map(name => `write ${tokenOf(name)}\n`).join(""), { mode: 0o600 });
  const tcp = ["--listen", "127.0.0.1:0", "--token-file", file];
  await using server = await ServeProcess.start(folder.path, ["--capacity", "32MiB", "--workers", "1", ...tcp]);
  using store = Store.open("main", { directory: folder.path });
  const port = Number(/127\.0\.0\.1:(\d+)/.exec(server.log)![1]);
  /** Resolves once the server has authorized the request, which its first response or 100 Continue shows. */
  const open = async (name: string, method: string, path: string, ...headers: string[]) => {
    const socket = connect(port, "127.0.0.1").on("error", () => {});
    const state = { socket, text: "", closed: new Promise(resolve => socket.once("close", resolve)) };
    socket.on("data", part => (state.text += part));
    const head = [`${method} /v1/stores/main/${path} HTTP/1.1`, "host: localhost", ...headers];
    socket.write(`${head.join("\r\n")}\r\nauthorization: Bearer ${tokenOf(name)}\r\n\r\n`);
    await until(() => state.text !== "");
    expect(state.text).toMatch(/^HTTP.1.1 (100|101|200)/);
    return state;
  };
  const [CONTINUE, protocol] = ["expect: 100-continue", Object.entries(AS_CLIENT)[0]!.join(": ")];
  const openAll = async (name: string) => ({
    reads: [await open(name, "GET", "events"), await open(name, "GET", "objects/late?wait=1h", CONTINUE)],
    writes: [
      await open(name, "PUT", `objects/${name}`, CONTINUE, "content-length: 2"),
      await open(name, "POST", "tasks", protocol, "connection: upgrade", "upgrade: plasmid-rpc"),
    ],
  });
  const [removed, narrowed, kept] = [await openAll("removed"), await openAll("narrowed"), await openAll("kept")];

  writeFileSync(file, `read ${tokenOf("narrowed")}\nwrite ${tokenOf("kept")}\n`);
  server.child.kill("SIGHUP");
  await Promise.all([...removed.reads, ...removed.writes, ...narrowed.writes].map(({ closed }) => closed));
  store.put("late value", { name: "late", pin: true });
  kept.writes[0]!.socket.write("ok");
  await until(() => [...narrowed.reads, ...kept.reads].every(({ text }) => text.includes("late")));
  await until(() => kept.writes[0]!.text.includes("201 Created"));
  expect(kept.writes.map(({ socket }) => socket.destroyed)).toEqual([false, false]);
  expect(names.map(name => store.contains(name))).toEqual([false, false, true]);
  await server.logged(" reloaded");
  expect(server.log).not.toContain("failed");
  for (const { socket } of [...narrowed.reads, ...kept.reads, ...kept.writes]) socket.destroy();
}, 60_000);

test("SIGHUP applies new options from the configuration file, and the log names those that need a restart", async () => {
  using folder = new TestFolder();
  const file = join(folder.path, "plasmid.toml");
  writeFileSync(file, 'capacity = "16MiB"\n');
  await using server = await ServeProcess.start(folder.path, ["--config", file]);
  const put = async (name: string) => {
    const init = { method: "PUT", headers: { "content-type": "text/plain" }, body: "x".repeat(2000) };
    return (await server.fetch(`/v1/stores/main/objects/${name}`, init)).status;
  };
  expect(await put("first")).toBe(201);
  writeFileSync(file, 'capacity = "32MiB"\nmax-body = "1KiB"\n');
  server.child.kill("SIGHUP");
  await server.logged('unchangedUntilRestart=["capacity"]');
  expect(await put("second")).toBe(413);
  writeFileSync(file, 'max-boddy = "1MiB"\n');
  server.child.kill("SIGHUP");
  await server.logged('did you mean \\"max-body\\"?');
  expect(await put("third")).toBe(413);
}, 60_000);

test("SIGHUP changes the threshold at which the server starts to spill", async () => {
  using folder = new TestFolder();
  const file = join(folder.path, "plasmid.toml");
  writeFileSync(file, "");
  const args = ["--config", file, "--capacity", "16MiB", "--spill", join(folder.path, "spill")];
  await using server = await ServeProcess.start(folder.path, args);
  using store = Store.open("main", { directory: folder.path });
  for (let i = 0; i < 8; i++) store.put(new Uint8Array(2 ** 20), { name: `n${i}`, pin: true });
  await Bun.sleep(500);
  expect(store.stats().spilled).toBe(0);
  writeFileSync(file, 'spill-from = "30%"\nspill-to = "20%"\n');
  server.child.kill("SIGHUP");
  while (store.stats().spilled === 0) await Bun.sleep(20);
}, 60_000);
