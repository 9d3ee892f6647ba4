/** Uses examples/service as its clients would, on both runtimes, and takes each of its error paths. */
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { join } from "node:path";
import { installNode } from "../scripts/node/install.ts";
import { root } from "../scripts/paths.ts";
import { SharedDirectory } from "../scripts/support/leftovers.ts";
import { Transcript } from "./support/hot-program.ts";
import { copyForNode } from "./support/package.ts";
import { temporaryFolder } from "./support/program.ts";

setDefaultTimeout(120_000);

const MIB = 2 ** 20;
const folder = temporaryFolder("service");
const copy = join(folder.path, "plasmid-store");
beforeAll(() => copyForNode(copy));
afterAll(() => folder[Symbol.dispose]());

describe.each([
  ["Bun", process.execPath, root],
  ["Node.js", await installNode(), copy],
])("on %s", (_, runtime, cwd) => {
  let stores: SharedDirectory;
  let main: Bun.Subprocess<"ignore", "pipe", "pipe">;
  let log: Transcript;
  let requests = 0;

  const events = (name: string) => log.lines(`{"event":"${name}"`).map(line => JSON.parse(line));
  const logged = (name: string, count: number) => log.has(`{"event":"${name}"`, count);
  const servers = () => events("listening").filter(({ pid }) => !events("died").some(({ child }) => child === pid));

  /** Consecutive requests go to different processes. */
  async function call(line: string, body?: unknown) {
    const [method, path] = line.split(" ");
    const isRaw = typeof body === "string" || body instanceof Uint8Array;
    const init = { method, body: isRaw ? body : JSON.stringify(body) } as RequestInit;
    const response = await fetch(servers()[requests++ % 2].url + path, init);
    return [response.status, JSON.parse(await response.text())];
  }

  async function ok(line: string, body?: unknown) {
    const [status, answer] = await call(line, body);
    expect(status, `${line}: ${JSON.stringify(answer)}`).toBe(200);
    return answer;
  }

  const onBoth = async (line: string) => [await ok(line), await ok(line)];

  /** Places an order whose template is missing. Returns it, and the worker in which its task waits. */
  async function blockedOrder(template: string) {
    await ok("PATCH /settings", { template });
    const before = events("rendering").length;
    const { id } = await ok("POST /orders/mug");
    await logged("rendering", before + 1);
    return { id, worker: events("rendering").at(-1).pid, renderings: before + 1 };
  }

  beforeAll(async () => {
    stores = new SharedDirectory(`plasmid-service-${process.pid}`);
    const env = { ...process.env, ...stores.env, PORT: "0" };
    main = Bun.spawn([runtime, "examples/service/main.ts"], { cwd, env, stdio: ["ignore", "pipe", "pipe"] });
    log = new Transcript(main);
    await Promise.all([logged("listening", 2), logged("consuming", 1)]);
    await ok("PUT /products/mug", { cents: 1000, stock: 100 });
    await ok("PUT /templates/plain", "{quantity} x {product}: {cents}");
  });
  afterAll(async () => {
    main.kill("SIGKILL");
    await log.ended;
    stores[Symbol.dispose]();
  });

  test("a price is computed once for all processes", async () => {
    expect(await Promise.all(Array.from({ length: 20 }, () => ok("GET /prices/mug")))).toEqual(Array(20).fill(1200));
    await logged("pricing", 1);
    expect(events("pricing")).toHaveLength(1);
  });

  test("changed and deleted settings take effect in every process", async () => {
    await ok("PATCH /settings", { tax: { percent: 10 } });
    await ok("PATCH /settings", { template: "short" });
    expect(await onBoth("GET /settings")).toEqual(Array(2).fill({ tax: { percent: 10 }, template: "short" }));
    expect(await onBoth("GET /prices/mug")).toEqual([1100, 1100]);
    await ok("DELETE /settings");
    expect(await onBoth("GET /settings")).toEqual(Array(2).fill({ tax: { percent: 20 }, template: "plain" }));
    expect(await onBoth("GET /prices/mug")).toEqual([1200, 1200]);
  });

  test("concurrent orders sell exactly the stock, and each gets its invoice", async () => {
    await ok("PUT /products/cap", { cents: 500, stock: 30 });
    const answers = await Promise.all(Array.from({ length: 40 }, () => call("POST /orders/cap?quantity=2")));
    const sold = answers.filter(([status]) => status === 200);
    expect([sold.length, answers.filter(([status]) => status === 409).length]).toEqual([15, 25]);
    const outcomes = await Promise.all(sold.map(([, { id }]) => ok(`GET /orders/${id}?wait=100000`)));
    expect(outcomes).toEqual(Array(15).fill({ invoice: "2 x cap: 1200", attempts: 1 }));
    await logged("rendering", 15);
    expect(await ok("GET /products/cap")).toEqual({ cents: 500, stock: 0 });
    await ok("DELETE /products/cap");
    for (const line of ["GET /products/cap", "GET /prices/cap", "POST /orders/cap"])
      expect((await call(line))[0]).toBe(404);
  });

  test("a task that throws fails only its request or its order", async () => {
    await ok("PUT /images/grey", new Uint8Array(100_000).fill(128));
    await ok("PUT /images/empty", new Uint8Array());
    const failed = await call(`GET /brightness?image=empty${"&image=grey".repeat(50)}`);
    expect(failed).toEqual([422, { error: "RangeError: the image is empty" }]);
    expect(await onBoth("GET /brightness?image=grey&image=grey")).toEqual(Array(2).fill([128, 128]));
    await ok("PUT /templates/broken", "{colour}");
    await ok("PATCH /settings", { template: "broken" });
    const { id } = await ok("POST /orders/mug");
    expect(await ok(`GET /orders/${id}?wait=100000`)).toEqual({ error: "RangeError: an order has no colour" });
    await logged("rendering", 16);
  });

  test("a wait times out, and a later one gets the result", async () => {
    const { id } = await blockedOrder("late");
    expect((await call(`GET /orders/${id}?wait=20`))[0]).toBe(504);
    const waiting = ok(`GET /orders/${id}?wait=100000`);
    await ok("PUT /templates/late", "late {product}");
    expect(await waiting).toEqual({ invoice: "late mug", attempts: 1 });
  });

  test("a full store refuses an upload, loses nothing, and has room again after deletions", async () => {
    const upload = (i: number) => call(`PUT /images/${i}`, new Uint8Array(3 * MIB).fill(i));
    const fill = async () => {
      for (let count = 0; ; count++) {
        const [status] = await upload(count);
        if (status !== 200) return { count, status };
      }
    };
    const { count, status } = await fill();
    expect([count >= 4, status]).toEqual([true, 507]);
    const ids = [...Array(count).keys()];
    expect(await onBoth(`GET /brightness?${ids.map(i => `image=${i}`).join("&")}`)).toEqual([ids, ids]);
    expect(await ok("GET /products/mug")).toMatchObject({ cents: 1000 });
    for (const i of ids) await ok(`DELETE /images/${i}`);
    for (const i of ids.slice(1)) expect(await upload(i)).toEqual([200, true]);
  });

  test("a task whose worker is killed runs again", async () => {
    const { id, worker, renderings } = await blockedOrder("worker");
    process.kill(worker, "SIGKILL");
    await logged("rendering", renderings + 1);
    await ok("PUT /templates/worker", "again");
    expect(await ok(`GET /orders/${id}?wait=100000`)).toEqual({ invoice: "again", attempts: 1 });
  });

  test("an order whose process is killed goes to the next one", async () => {
    const { id } = await blockedOrder("consumer");
    process.kill(events("consuming")[0].pid, "SIGKILL");
    await logged("consuming", 2);
    await ok("PUT /templates/consumer", "again");
    expect(await ok(`GET /orders/${id}?wait=100000`)).toEqual({ invoice: "again", attempts: 2 });
  });

  test("both web processes are killed, and their successors have all data", async () => {
    const before = await ok("GET /products/mug");
    for (const { pid } of servers()) process.kill(pid, "SIGKILL");
    await Promise.all([logged("listening", 4), logged("died", 3)]);
    expect(await onBoth("GET /products/mug")).toEqual([before, before]);
    expect(await onBoth("GET /settings")).toMatchObject(Array(2).fill({ template: "consumer" }));
    expect(await onBoth("GET /brightness?image=grey")).toEqual([[128], [128]]);
  });

  test("it stops while a task waits, without a warning, and leaves nothing behind", async () => {
    await blockedOrder("never");
    main.kill("SIGTERM");
    expect(await main.exited).toBe(0);
    await log.ended;
    expect(log.lines("").filter(line => !line.startsWith("{"))).toEqual([]);
    expect(events("died")).toHaveLength(3);
    expect(await stores.left()).toEqual([]);
  });
});
