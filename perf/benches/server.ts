/**
 * `plasmid serve` over TCP on this machine. The limit of small requests is a route of the same server that returns a constant.
 * That of large ones is a C program that sends or receives as many bytes.
 */
import { join } from "node:path";
import { ownBytes } from "../../scripts/own-bytes.ts";
import { endStore, newStore, times } from "../run/bench.ts";
import { builtFolder } from "../run/limits.ts";
import { report } from "../run/row.ts";
import { type Blocked, serveStore, TOKEN } from "../run/served.ts";
import { figure } from "../stats/figure.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const MIB = 2 ** 20;
const SMALL = 1024;
const LARGE = 256 * MIB;
const CONNECTIONS = 32;
const WINDOW_MS = 200;
const OBJECTS = 1_000_000;
/** Between two looks at the memory of the server during a transfer. */
const LOOK_MS = 2;

const tcp = join(builtFolder, "perf_tcp");

async function run(...args: (string | number)[]): Promise<string> {
  const child = Bun.spawn([tcp, ...args.map(String)], { stdio: ["ignore", "pipe", "inherit"] });
  const text = await child.stdout.text();
  if ((await child.exited) !== 0) throw new Error(`perf_tcp ${args[0]} failed`);
  return text;
}

function request(method: string, path: string, headers: string[] = []): string {
  const lines = [`${method} ${path} HTTP/1.1`, "Host: localhost", `Authorization: Bearer ${TOKEN}`, ...headers];
  return `${lines.join("\r\n")}\r\n\r\n`;
}

interface Transfer {
  /** GB/s. */
  rate: number;
  /** The most memory that the server took in addition. */
  extraBytes: number;
}

/** Sends a request with a body, and reads until the server closes the connection. */
async function transfer(port: number, pid: number, body: number, text: string, status: number): Promise<Transfer> {
  const before = ownBytes(pid);
  let most = before;
  const timer = setInterval(() => {
    most = Math.max(most, ownBytes(pid));
  }, LOOK_MS);
  const [ns, received, answered] = (await run("transfer", port, body, text)).trim().split(" ").map(Number);
  clearInterval(timer);
  if (answered !== status || Math.max(body, received!) < LARGE) {
    throw new Error(`status ${answered} and ${received} bytes arrived instead of ${status}`);
  }
  return { rate: LARGE / ns!, extraBytes: most - before };
}

const store = newStore({ capacity: "1GiB", maxObjects: OBJECTS + 65_536 });
const OBJECT_PATH = `/v1/stores/${store.name}/objects`;
store.put(new Uint8Array(SMALL).fill(7), { name: "small", pin: true });
const large = store.allocate(Uint8Array, LARGE, { name: "large", pin: true });
large.view.fill(7);
large.seal();

const { server, port } = await serveStore(store.name, SMALL);
await reportSmall();
await reportLarge();
await reportLargeBlocked();
store.free("large");
for (let i = 0; i < OBJECTS; i++) store.put(i);
await reportStore("/metrics", "metrics of", 20);
await reportStore(`/v1/stores/${store.name}/usage`, "usage of");
await reportStore(`${OBJECT_PATH}?limit=10000`, "a page of 10,000 of");
await reportStore(`${OBJECT_PATH}?sort=bytes&limit=10000`, "the largest 10,000 of");
await reportIdle();
await server[Symbol.asyncDispose]();
endStore(store);

async function reportSmall(): Promise<void> {
  const perSecond = async (path: string) =>
    (Number(await run("requests", port, CONNECTIONS, WINDOW_MS, request("GET", path))) * 1000) / WINDOW_MS;
  const got: number[] = [];
  const constant: number[] = [];
  for (let i = 0; i < times(40) + 5; i++) {
    const both = [await perSecond(`${OBJECT_PATH}/small`), await perSecond("/constant")];
    // The first rounds warm up.
    if (i < 5) continue;
    got.push(both[0]!);
    constant.push(both[1]!);
  }
  const ratio = sampleOf(quotients(got, constant));
  report({
    what: `GET of 1 KiB by HTTP, ${CONNECTIONS} connections`,
    unit: "/s",
    measured: sampleOf(got),
    limit: { what: "a route that returns a constant", measured: sampleOf(constant) },
    ratio,
    goal: "0.8 of it",
    reached: ratio.median >= 0.8,
  });
}

async function reportLarge(): Promise<void> {
  const raw = Bun.spawn([tcp, "serve", String(LARGE)], { stdio: ["ignore", "pipe", "inherit"] });
  const rawPort = Number(new TextDecoder().decode((await raw.stdout.getReader().read()).value));
  const close = ["Connection: close"];
  const get = request("GET", `${OBJECT_PATH}/large`, close);
  const put = request("PUT", `${OBJECT_PATH}/put?replace`, [...close, `Content-Length: ${LARGE}`]);
  for (const [what, body, text, status, rawText, goal] of [
    ["GET", 0, get, 200, "g", 0.7],
    ["PUT", LARGE, put, 201, "p", 0.5],
  ] as const) {
    const own: Transfer[] = [];
    const bare: Transfer[] = [];
    for (let i = 0; i < times(20, 5) + 2; i++) {
      const both = [
        await transfer(port, server.pid, body, text, status),
        await transfer(rawPort, raw.pid, body, rawText, 0),
      ];
      if (i < 2) continue;
      own.push(both[0]!);
      bare.push(both[1]!);
    }
    const rates = own.map(({ rate }) => rate);
    const bareRates = bare.map(({ rate }) => rate);
    const ratio = sampleOf(quotients(rates, bareRates));
    const extra = Math.max(...own.map(({ extraBytes }) => extraBytes)) / MIB;
    report({
      what: `${what} of 256 MiB by HTTP`,
      unit: "GB/s",
      measured: sampleOf(rates),
      limit: { what: "raw TCP", measured: sampleOf(bareRates) },
      ratio,
      goal: `${goal} of it, with at most 32 MB of memory`,
      reached: ratio.median >= goal && extra <= 32,
      note: `${figure(extra)} MB more memory of the server`,
    });
  }
  raw.kill();
}

/** Asks for something that depends on all objects. */
async function reportStore(path: string, what: string, mostMs?: number): Promise<void> {
  const ask = async () => {
    const response = await fetch(`http://localhost:${port}${path}`, { headers: { authorization: `Bearer ${TOKEN}` } });
    if ((await response.arrayBuffer()).byteLength === 0 || !response.ok) throw new Error(`${path}: ${response.status}`);
  };
  const { ms, workMs, gapMs } = await watched(ask, times(50, 10));
  const measured = sampleOf(ms);
  report({
    what: `${what} ${figure(OBJECTS)} objects by HTTP`,
    unit: "ms",
    measured,
    goal: `${mostMs === undefined ? "" : `under ${mostMs} ms, `}the event loop never works for 5 ms at a time`,
    reached: measured.median < (mostMs ?? Number.POSITIVE_INFINITY) && Math.max(...workMs) < 5,
    note: `it works for ${longestText(workMs)}, and its timer waits for ${longestText(gapMs)}`,
  });
}

async function reportLargeBlocked(): Promise<void> {
  const get = request("GET", `${OBJECT_PATH}/large`, ["Connection: close"]);
  const { gapMs } = await watched(() => transfer(port, server.pid, 0, get, 200), times(10, 2));
  reportGaps("during a GET of 256 MiB", gapMs);
}

/** The gaps that the machine causes by itself, in the time of a listing. */
async function reportIdle(): Promise<void> {
  const { gapMs } = await watched(() => Bun.sleep(200), times(50, 10));
  reportGaps("in an idle server", gapMs);
}

function reportGaps(when: string, gapMs: readonly number[]): void {
  const note = `at most ${figure(Math.max(...gapMs))} ms`;
  report({ what: `longest gap of a timer of 1 ms ${when}`, unit: "ms", measured: sampleOf(gapMs), note });
}

/** Repeats a request, while the server measures for how long its event loop is blocked. */
async function watched(ask: () => Promise<unknown>, rounds: number): Promise<Record<"ms" | keyof Blocked, number[]>> {
  for (let i = 0; i < 5; i++) await ask();
  const ms: number[] = [];
  const all: Blocked[] = [];
  for (let i = 0; i < rounds; i++) {
    await server.request<Blocked>(true);
    const start = performance.now();
    await ask();
    ms.push(performance.now() - start);
    all.push(await server.request<Blocked>(false));
  }
  return { ms, workMs: all.map(({ workMs }) => workMs), gapMs: all.map(({ gapMs }) => gapMs) };
}

function longestText(ms: readonly number[]): string {
  return `${figure(sampleOf(ms).median)} ms (at most ${figure(Math.max(...ms))})`;
}
