/**
 * `plasmid serve` over loopback TCP. The baseline for small requests is a route on the same server that returns a
 * constant; for large ones, a C program that transfers the same number of bytes.
 */
import { join } from "node:path";
import { ownBytes } from "../../scripts/support/own-bytes.ts";
import { destroyStore, newStore, times } from "../run/bench.ts";
import { buildDirectory } from "../run/build-directory.ts";
import { against, report, withinBudget } from "../run/report.ts";
import { type Stall, serveStore, TOKEN } from "../run/served.ts";
import { formatNumber } from "../stats/format.ts";
import { exactly, quotients, sampleOf } from "../stats/sample.ts";

const MIB = 2 ** 20;
const SMALL = 1024;
const LARGE = 256 * MIB;
const CONNECTIONS = 32;
const WINDOW_MS = 200;
const OBJECTS = 1_000_000;
/** Interval for sampling the server's memory during a transfer. */
const SAMPLE_INTERVAL_MS = 2;

const tcp = join(buildDirectory, "perf_tcp");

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
  /** Throughput in GB/s. */
  rate: number;
  /** The server's peak additional memory. */
  extraBytes: number;
}

/** Sends a request with a body, and reads until the server closes the connection. */
async function transfer(port: number, pid: number, body: number, text: string, status: number): Promise<Transfer> {
  const before = ownBytes(pid);
  let peak = before;
  const timer = setInterval(() => {
    peak = Math.max(peak, ownBytes(pid));
  }, SAMPLE_INTERVAL_MS);
  const [ns, received, actualStatus] = (await run("transfer", port, body, text)).trim().split(" ").map(Number);
  clearInterval(timer);
  if (actualStatus !== status || Math.max(body, received!) < LARGE) {
    throw new Error(`status ${actualStatus} and ${received} bytes arrived instead of ${status}`);
  }
  return { rate: LARGE / ns!, extraBytes: peak - before };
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
for (let i = 0; i < OBJECTS; i++) store.put(i, { pin: false });
await reportStore("/metrics", "metrics of");
await reportStore(`/v1/stores/${store.name}/usage`, "usage of");
await reportStore(`${OBJECT_PATH}?limit=10000`, "a page of 10,000 of");
await reportStore(`${OBJECT_PATH}?sort=bytes&limit=10000`, "the largest 10,000 of");
await reportIdle();
await server[Symbol.asyncDispose]();
destroyStore(store);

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
  });
}

async function reportLarge(): Promise<void> {
  const raw = Bun.spawn([tcp, "serve", String(LARGE)], { stdio: ["ignore", "pipe", "inherit"] });
  const rawPort = Number(new TextDecoder().decode((await raw.stdout.getReader().read()).value));
  const close = ["Connection: close"];
  const get = request("GET", `${OBJECT_PATH}/large`, close);
  // So that the first PUT replaces an object too.
  store.put(0, { name: "put" });
  const put = request("PUT", `${OBJECT_PATH}/put?replace`, [...close, `Content-Length: ${LARGE}`]);
  for (const [what, body, text, status, rawText] of [
    ["GET", 0, get, 200, "g"],
    ["PUT", LARGE, put, 200, "p"],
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
    });
    report({
      what: `extra memory of the server during that ${what}`,
      unit: "MiB",
      ...withinBudget(32, exactly(extra)),
    });
  }
  raw.kill();
}

/** Measures a request whose cost grows with the number of objects. */
async function reportStore(path: string, about: string): Promise<void> {
  const { ms, workMs, gapMs } = await watched(() => fetchAll(path), times(50, 10));
  const constant = await watched(() => fetchAll("/constant"), ms.length);
  const what = `${about} ${formatNumber(OBJECTS)} objects by HTTP`;
  report({ what, ...against("a route that returns a constant", "ms", ms, constant.ms) });
  report({
    what: `${what}: longest CPU burst of the event loop`,
    unit: "ms",
    // The server yields by the clock, but a single step or collection takes longer on a slow machine.
    measured: exactly(Math.max(...workMs)),
    tolerated: 5,
    note: `per request: CPU burst ${longestText(workMs)}, timer gap ${longestText(gapMs)}`,
  });
}

async function fetchAll(path: string): Promise<void> {
  const response = await fetch(`http://localhost:${port}${path}`, { headers: { authorization: `Bearer ${TOKEN}` } });
  if ((await response.arrayBuffer()).byteLength === 0 || !response.ok) throw new Error(`${path}: ${response.status}`);
}

async function reportLargeBlocked(): Promise<void> {
  const get = request("GET", `${OBJECT_PATH}/large`, ["Connection: close"]);
  const { gapMs } = await watched(() => transfer(port, server.pid, 0, get, 200), times(10, 2));
  reportGaps("during a GET of 256 MiB", gapMs);
}

/** The baseline: how late a 1 ms timer fires in an idle server, watched for about as long as listing objects takes. */
async function reportIdle(): Promise<void> {
  const { gapMs } = await watched(() => Bun.sleep(200), times(50, 10));
  reportGaps("in an idle server", gapMs);
}

function reportGaps(when: string, gapMs: readonly number[]): void {
  const note = `at most ${formatNumber(Math.max(...gapMs))} ms`;
  report({ what: `longest gap between ticks of a 1 ms timer ${when}`, unit: "ms", measured: sampleOf(gapMs), note });
}

/** Repeats a request while the server measures its event loop stalls. */
async function watched(send: () => Promise<unknown>, rounds: number): Promise<Record<"ms" | keyof Stall, number[]>> {
  for (let i = 0; i < 5; i++) await send();
  const ms: number[] = [];
  const all: Stall[] = [];
  for (let i = 0; i < rounds; i++) {
    await server.request<Stall>(true);
    const start = performance.now();
    await send();
    ms.push(performance.now() - start);
    all.push(await server.request<Stall>(false));
  }
  return { ms, workMs: all.map(({ workMs }) => workMs), gapMs: all.map(({ gapMs }) => gapMs) };
}

function longestText(ms: readonly number[]): string {
  return `${formatNumber(sampleOf(ms).median)} ms (at most ${formatNumber(Math.max(...ms))})`;
}
