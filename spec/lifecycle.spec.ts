/** The tutorial's service, with its own programs, through a first boot, a reload, a SIGTERM and a reboot. */
import { expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { TestFolder } from "./server/serve.ts";
import { saveAtomically, Transcript } from "./support/hot-program.ts";
import { preloadIn, temporaryFolder } from "./support/program.ts";
import { randomFrom, SEED } from "./support/random.ts";
import { linkPackages, writeFile } from "./support/sandbox.ts";
import { examplesOf } from "./support/snippets.ts";

/** Bun's arguments for each program, and what it prints once it has started, whichever others are running. */
const PROGRAMS = {
  load: { args: ["load.ts", "20"], started: "published" },
  pool: { args: ["node_modules/.bin/plasmid", "serve", "shop", "--workers", "1", "--modules", "."], started: "ready" },
  server: { args: ["server.ts"], started: "" },
  checkout: { args: ["checkout.ts"], started: "listening" },
  billing: { args: ["--hot", "--no-clear-screen", "billing.ts"], started: "" },
};

type Name = keyof typeof PROGRAMS;
type Service = Record<Name, { child: Bun.Subprocess; output: Transcript }>;

test("the tutorial's service loses no order at any stage of its lifecycle", async () => {
  await using stack = new AsyncDisposableStack();
  const project = stack.use(temporaryFolder("lifecycle")).path;
  const stores = stack.use(new TestFolder()).path;
  linkPackages(project);
  preloadIn(project);
  const { files } = examplesOf("docs/start/tutorial.md").at(-1)!.sections.at(-1)!;
  for (const [name, { text }] of files) writeFile(join(project, name), text);

  const random = randomFrom(SEED);
  const accepted: number[] = [];
  const billings: Transcript[] = [];

  async function boot(): Promise<Service> {
    const waiting = Object.keys(PROGRAMS) as Name[];
    const order = [...waiting].map(() => waiting.splice(random(waiting.length), 1)[0]!);
    console.log(`PLASMID_TEST_SEED=${SEED}: starting ${order.join(", ")}`);
    const service = {} as Service;
    for (const name of order) {
      const child = Bun.spawn([process.execPath, ...PROGRAMS[name].args], {
        cwd: project,
        env: { ...process.env, PLASMID_DIRECTORY: stores, PORT: "0" },
        stdio: ["ignore", "pipe", "pipe"],
        detached: true,
      });
      stack.defer(() => killGroup(child));
      const output = new Transcript(child);
      service[name] = { child, output };
      // Some start at the same time as the next.
      if (random(3) === 0 || name === "server") continue;
      await output.until(
        () => output.text.includes(PROGRAMS[name].started) && existsSync(join(stores, "shop.plasmid")),
      );
    }
    billings.push(service.billing.output);
    const response = await fetch(`${await urlOf(service.server.output)}search/lamp`);
    expect(await response.json()).toEqual({ count: 25_000, cached: false });
    expect(await service.load.child.exited).toBe(0);
    return service;
  }

  async function order({ checkout }: Service, count: number): Promise<number[]> {
    const url = `${await urlOf(checkout.output)}orders/sku-17`;
    const post = async () => ((await (await fetch(url, { method: "POST" })).json()) as { id: number }).id;
    const ids = await Promise.all(Array.from({ length: count }, post));
    accepted.push(...ids);
    return ids;
  }

  /** The orders that either version of billing.ts has finished. */
  const billed = (verb = "\\w+") =>
    billings.flatMap(({ text }) =>
      [...text.matchAll(RegExp(`^${verb} order (\\d+): 20$`, "gm"))].map(([, id]) => +id!),
    );
  const untilBilled = (ids: number[]) => billings.at(-1)!.until(() => ids.every(id => billed().includes(id)));

  const first = await boot();
  await untilBilled((await order(first, 10)).slice(0, 1));

  const billing = join(project, "billing.ts");
  saveAtomically(billing, `${readFileSync(billing, "utf8").replace("billed", "charged")}console.log("reloaded");`);
  await first.billing.output.has("reloaded");
  const afterReload = await order(first, 20);
  await untilBilled([Math.min(...afterReload)]);

  await terminate(first, ["billing"]);
  const queued = await order(first, 5);
  await terminate(first, ["checkout", "server", "pool"]);
  for (const file of readdirSync(stores)) rmSync(join(stores, file), { recursive: true });

  const second = await boot();
  await order(second, 5);
  await untilBilled(accepted);
  await terminate(second, ["billing", "checkout", "server", "pool"]);

  const ascending = (a: number, b: number) => a - b;
  const all = Array.from({ length: 40 }, (_, i) => i + 1);
  expect([accepted.sort(ascending), billed().sort(ascending)]).toEqual([all, all]);
  expect(billed("charged")).toEqual(expect.arrayContaining([...afterReload, ...queued]));
}, 180_000);

async function urlOf(output: Transcript): Promise<string> {
  await output.has("listening on ");
  return output.lines("listening on ")[0]!.split(" ")[2]!;
}

/** Signals every process of these programs, as systemd does by default, and waits for their last output. */
async function terminate(service: Service, names: Name[]): Promise<void> {
  for (const name of names) process.kill(-service[name].child.pid, "SIGTERM");
  for (const name of names) {
    const { child, output } = service[name];
    await Promise.all([child.exited, output.ended]);
    // The search server has no handler.
    if (name !== "server") expect(child.exitCode, output.text).toBe(0);
  }
}

async function killGroup(child: Bun.Subprocess): Promise<void> {
  if (child.exitCode === null && child.signalCode === null) process.kill(-child.pid, "SIGKILL");
  await child.exited;
}
