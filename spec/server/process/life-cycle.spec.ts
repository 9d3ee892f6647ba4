import { expect, test } from "bun:test";
import { chmodSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Store } from "../../../src/index.ts";
import { Log } from "../../../src/server/process/log.ts";
import { collectSettings, resolveSettings } from "../../../src/server/settings/resolve.ts";
import { ServedStores } from "../../../src/server/stores/served-stores.ts";
import { outputOf } from "../../support/child-output.ts";
import { ServeProcess, TestFolder } from "../serve.ts";
import { readRest, requestAndStall } from "../slow-client.ts";

const CAPACITY = ["--capacity", "16MiB"];
const BYTES = 8 * 2 ** 20;

test("a stopping server finishes its running requests and refuses new ones", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, CAPACITY);
  using store = Store.open("main", { directory: folder.path });
  store.put(new Uint8Array(BYTES).fill(7), { name: "large", pin: true });
  const running = await requestAndStall(server.socket, "large");
  server.child.kill("SIGTERM");
  await server.logged(" stopping ");
  expect((await server.fetch("/v1/stores")).status).toBe(503);
  expect(await readRest(running, 7)).toEqual({ bytes: BYTES, wrong: 0 });
  expect(await server.child.exited).toBe(0);
  expect(existsSync(server.socket)).toBe(false);
}, 60_000);

test("a signal during startup does not make the server exit before it has removed its socket", async () => {
  using folder = new TestFolder();
  const tokens = join(folder.path, "tokens");
  writeFileSync(tokens, "write a-token-of-this-test\nnode a-secret-of-this-test\n", { mode: 0o600 });
  const socket = join(folder.path, "serve.sock");
  // This directory knows of no other nodes, and never replies once the server has begun to listen.
  const asked = Promise.withResolvers<void>();
  const data = (client: Bun.Socket, bytes: Buffer) => {
    if (existsSync(socket)) return asked.resolve();
    for (const [command] of String(bytes).matchAll(/^(HELLO|EVAL)$/gm))
      client.write(command === "HELLO" ? "%1\r\n+proto\r\n:3\r\n" : "_\r\n");
  };
  using directory = Bun.listen({ hostname: "127.0.0.1", port: 0, socket: { data } });
  const program = [process.execPath, join(root, "src", "cli", "main.ts"), "serve", "main", "--directory", folder.path];
  const cluster = [
    "--cluster",
    `redis://127.0.0.1:${directory.port}`,
    "--listen",
    "127.0.0.1:0",
    "--token-file",
    tokens,
  ];
  const child = Bun.spawn([...program, ...CAPACITY, ...cluster], { stderr: "pipe" });
  await asked.promise;
  child.kill("SIGHUP");
  child.kill("SIGTERM");
  expect((await outputOf(child)).stderr).toContain("directory");
  expect([await child.exited, child.signalCode, existsSync(socket)]).toEqual([1, null, false]);
}, 60_000);

test("a client that waits for an object does not delay shutdown, and its abort is not logged as a failure", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, [...CAPACITY, "--shutdown-timeout", "3600"]);
  const wait = (init?: RequestInit) => server.fetch("/v1/stores/main/objects/never?wait=3600s", init);
  await expect(wait({ signal: AbortSignal.timeout(100) })).rejects.toThrow();
  const waiting = wait();
  // The server accepts and reads connections in order, so it has the waiting request when it has answered later ones.
  for (let i = 0; i < 3; i++) await server.fetch("/healthz", { keepalive: false });
  server.child.kill("SIGTERM");
  expect((await waiting).status).toBe(503);
  expect(await server.child.exited).toBe(0);
  await server.logged("stopped");
  expect(server.log).not.toContain("request failed");
}, 60_000);

test("a killed server harms no program, and the next server adopts its store", async () => {
  using folder = new TestFolder();
  await using server = await ServeProcess.start(folder.path, CAPACITY);
  using store = Store.open("main", { directory: folder.path });
  store.put([1, 2], { name: "kept", pin: true });
  server.child.kill("SIGKILL");
  await server.child.exited;
  expect(store.peek<number[]>("kept")).toEqual([1, 2]);
  store.check();
  await using next = await ServeProcess.start(folder.path, CAPACITY);
  expect(await (await next.fetch("/v1/stores/main/objects/kept")).json()).toEqual([1, 2]);
  next.child.kill("SIGTERM");
  expect(await next.child.exited).toBe(0);
}, 60_000);

test("invalid settings make the server exit immediately with exit code 2 and the reason", async () => {
  using folder = new TestFolder();
  const directory = folder.path;
  const file = (name: string, text: string, mode = 0o600) => {
    writeFileSync(join(directory, name), text, { mode });
    chmodSync(join(directory, name), mode);
    return join(directory, name);
  };
  const token = "a-token-of-this-test";
  const cases: [args: string[], reason: string][] = [
    [["--listen", "127.0.0.1:0"], "token-file"],
    [["--listen", "127.0.0.1:0", "--token-file", file("open", `write ${token}\n`, 0o644)], "chmod 600"],
    [["--listen", "127.0.0.1:0", "--token-file", file("wrong", "hello\n")], "wrong:1"],
    [["--listen", "0.0.0.0:0", "--token-file", file("right", `write ${token}\n`)], "--insecure"],
    [["--tls-cert", "/nowhere"], "tls-key"],
    [["--spill-to", "90%"], "spill-to"],
    [
      ["--config", file("bad.toml", "capasity = 1\n")],
      'bad.toml:1:1: unknown key "capasity"; did you mean "capacity"?',
    ],
  ];
  for (const [args, reason] of cases) {
    await using server = await ServeProcess.start(directory, [...CAPACITY, ...args]);
    expect({ args, code: await server.child.exited }).toEqual({ args, code: 2 });
    expect(server.log).toContain(reason);
  }
}, 60_000);

test.skipIf(Bun.which("python3") === null)(
  "systemd is notified when the server is ready, reloading, alive and stopping",
  async () => {
    using folder = new TestFolder();
    const socket = join(folder.path, "notify");
    const listener = Bun.spawn(
      [
        "python3",
        "-uc",
        `import socket, time
s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
s.bind("${socket}")
begin = time.monotonic()
print("bound")
while True:
  state, *times = s.recv(999).decode().split("\\n")
  print(state, *[begin <= int(t.split("=")[1]) / 1e6 <= time.monotonic() for t in times])`,
      ],
      { stdout: "pipe" },
    );
    const reader = listener.stdout.pipeThrough(new TextDecoderStream()).getReader();
    let heard = "";
    const hear = async (text: string) => {
      while (!heard.includes(text)) heard += (await reader.read()).value ?? "";
    };
    await hear("bound");
    const env = { NOTIFY_SOCKET: socket, WATCHDOG_USEC: "200000" };
    await using server = await ServeProcess.start(folder.path, CAPACITY, env);
    await hear("READY=1");
    await hear("WATCHDOG=1");
    server.child.kill("SIGHUP");
    await server.logged("reloaded");
    // systemd ignores a reload whose time is before its request.
    await hear("RELOADING=1 True");
    server.child.kill("SIGTERM");
    await hear("STOPPING=1");
    expect(await server.child.exited).toBe(0);
    listener.kill();
  },
  60_000,
);

test("the log names the options that do not apply to an adopted store", async () => {
  using folder = new TestFolder();
  using spill = new TestFolder();
  const args = (size: number) => ["--capacity", `${size}`, "--spill", spill.path];
  Store.open("main", { directory: folder.path, capacity: "2MiB", maxObjects: 16 }).close(); // no room for spill tables
  await using adopting = await ServeProcess.start(folder.path, args(5_000_001));
  expect(adopting.log).toMatch(
    /PLASMID_OPTION_NOT_APPLIED.*--capacity .* exists with 2.0 MiB.*\n.*--spill is not applied/,
  );
  using other = new TestFolder();
  await using making = await ServeProcess.start(other.path, args(5_000_001));
  expect(making.log).not.toContain("not applied");
});

test("a server that cannot start removes the stores that it created, and keeps an adopted one", async () => {
  using folder = new TestFolder();
  const directory = folder.path;
  Store.open("old", { directory, capacity: "16MiB" }).close();
  const file = join(directory, "no-socket");
  writeFileSync(file, "");
  const cases = [
    ["--socket", file],
    ["--socket", file, "--workers", "1"],
    ["--listen", "127.0.0.1:0", "--token-file", join(directory, "missing")],
    ["--workers", "1", "--modules", join(directory, "missing")],
    ["n".repeat(300)],
  ];
  for (const args of cases) {
    await using server = await ServeProcess.start(directory, ["old", ...CAPACITY, ...args]);
    expect(await server.child.exited).not.toBe(0);
    expect({ args, stores: Store.list({ directory }) }).toEqual({ args, stores: ["old"] });
    expect(server.log.trim().split("\n")).toHaveLength(1);
  }
}, 60_000);

test("a failed start keeps a new store that a program already uses", async () => {
  using folder = new TestFolder();
  const directory = folder.path;
  const line = { stores: ["filled", "open", "unused"], capacity: "16MiB", directory };
  const stores = new ServedStores(resolveSettings(collectSettings(line, undefined, {})), new Log("text"));
  stores.get("filled").put(1, { name: "one", pin: true });
  const program = `import { Store } from ${JSON.stringify(join(root, "src", "index.ts"))};
    using store = Store.open("open", { directory: process.argv[1] });
    console.log("open");
    await Bun.stdin.text();`;
  await using child = Bun.spawn([process.execPath, "-e", program, directory], { stdin: "pipe" });
  await child.stdout.getReader().read();
  stores.removeCreated();
  stores.close();
  expect(Store.list({ directory })).toEqual(["filled", "open"]);
});
