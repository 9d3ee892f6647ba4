/** An operator cancels tasks, stops actors, and watches the queue of one server. */

import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { idText, type ObjectRef } from "../../../src/object/ref.ts";
import type { Demand } from "../../../src/server/tasks/demand.ts";
import type { HostReport } from "../../../src/server/tasks/host-report.ts";
import { ActorDiedError, type ConnectedPool, Pool, TaskCancelledError } from "../../../src/tasks/index.ts";
import { run } from "../../cli/plasmid.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { until } from "../../support/until.ts";
import { Journal, linesOf } from "../actor-classes.ts";
import * as assigned from "../assignment-tasks.ts";
import * as tasks from "../defined.ts";

const GPU = { resources: { gpu: 1 } };

let folder: TestFolder;
let server: ServeProcess;
let pool: ConnectedPool;
beforeAll(async () => {
  folder = new TestFolder();
  const tokens = join(folder.path, "tokens");
  writeFileSync(tokens, "read the-token-for-reading\nwrite the-token-for-writing\n", { mode: 0o600 });
  const listen = ["--listen", "127.0.0.1:0", "--token-file", tokens];
  const workers = ["--workers", "1", "--modules", join(root, "spec", "tasks"), "--resources", "gpu=2"];
  server = await ServeProcess.start(folder.path, ["--capacity", "16MiB", ...listen, ...workers]);
  pool = await Pool.connect("main", { directory: folder.path });
});
afterAll(async () => {
  await pool.close();
  await server[Symbol.asyncDispose]();
  folder[Symbol.dispose]();
});

const plasmid = (...args: string[]) => run([...args, "--directory", folder.path]);
const errorOf = (ref: ObjectRef) => pool.get(ref).catch((error: Error) => error);
const cancel = (ref: ObjectRef) => server.fetch(`/v1/stores/main/tasks/${idText(ref)}`, { method: "DELETE" });

async function report(query = ""): Promise<HostReport & Demand> {
  return (await (await server.fetch(`/v1/stores/main/tasks${query}`)).json()) as HostReport & Demand;
}

/** Occupies the only worker with a task that ignores its signal, until `open` is called. */
async function occupy(name: string): Promise<{ ref: ObjectRef<string>; open: () => void }> {
  await until(async () => (await report()).tasks.length === 0);
  const gate = join(folder.path, name);
  const ref = tasks.gatedOnceStarted.submit(gate, "opened");
  await until(() => existsSync(`${gate}.started`));
  return { ref, open: () => writeFileSync(gate, "") };
}

test("the listed IDs cancel tasks that run, are queued, wait for an argument or are packed", async () => {
  const running = await occupy("listed");
  const waiting = tasks.pidWith.with(GPU).submit(running.ref);
  const queued = Array.from({ length: 1100 }, (_, i) => tasks.add.submit(i, 1));
  await until(async () => (await report()).waiting === 1101);
  expect((await plasmid("tasks", "--limit", "1")).out).toEndWith(`${idText(running.ref)}\n… and more: use --limit\n`);
  const { tasks: listed } = await report("?limit=2000");
  expect(listed.map(({ id }) => id)).toEqual([running.ref, waiting, ...queued].map(idText));
  expect([listed[1]!.ageMs, listed.at(-1)!.ageMs]).toEqual([null, expect.any(Number)]);

  const unknown = "0".repeat(32);
  const some = await plasmid("tasks", "--json", "--cancel", idText(waiting), unknown, String(queued[0]));
  expect(some).toMatchObject({ code: 1, err: expect.stringContaining(`no unfinished task ${unknown}`) });
  expect(some.out).toContain(`${JSON.stringify({ id: idText(waiting), task: "pidWith", state: "cancelled" })}\n`);
  expect((await cancel(queued[1099]!)).status).toBe(200);
  const last = await plasmid("tasks", "--cancel", idText(running.ref));
  expect(last).toMatchObject({ code: 0, out: expect.stringMatching(/^Task gatedOnceStarted .* cancelled/) });

  for (const ref of [running.ref, waiting, queued[0]!, queued[1099]!]) {
    expect(await errorOf(ref)).toBeInstanceOf(TaskCancelledError);
    expect(String(await errorOf(ref))).toContain("was cancelled by an operator");
  }
  expect(await pool.store.get(queued.slice(1, -1))).toEqual(Array.from({ length: 1098 }, (_, i) => i + 2));
  expect((await cancel(running.ref)).status).toBe(404);
  await server.logged(`task cancelled store="main" id="${idText(running.ref)}"`);
});

test("the list says what each task waits for", async () => {
  await until(async () => (await report()).tasks.length === 0);
  const delayed = assigned.reportLate.submit(2);
  await until(async () => (await report()).tasks[0]?.waitsFor === "its retry delay");
  const gate = join(folder.path, "reasons");
  const running = tasks.gatedOnceStarted.with({ resources: { gpu: 1.5 } }).submit(gate, "opened");
  await until(() => existsSync(`${gate}.started`));
  const refs = [
    tasks.pidWith.with(GPU).submit(running),
    tasks.add.with(GPU).submit(1, 2),
    tasks.add.with({ resources: { gpu: 0.5 } }).submit(1, 2),
  ];
  await until(async () => (await report()).tasks.length === 5);
  expect((await report()).tasks.map(({ state, waitsFor }) => [state, waitsFor])).toEqual([
    ["running", undefined],
    ["queued", "its retry delay"],
    ["queued", "its arguments"],
    ["queued", 'the resource "gpu"'],
    ["queued", "a free worker"],
  ]);
  expect((await plasmid("tasks")).out).toMatch(/^add +waits for the resource "gpu" /m);
  pool.cancel(delayed);
  writeFileSync(gate, "");
  await pool.store.get<unknown>(refs);
});

test("cancelling and stopping need a write token, and the caller learns where the request came from", async () => {
  const running = await occupy("guarded");
  const queued = tasks.add.submit(1, 2);
  const counter = await tasks.Counter.create({ name: "guarded" });
  const origin = /http:\/\/127\.0\.0\.1:\d+/.exec(server.log)![0];
  const statusOf = async (path: string, token: string) => {
    const init = { method: "DELETE", headers: { authorization: `Bearer the-token-for-${token}` } };
    return (await fetch(`${origin}/v1/stores/main/${path}`, init)).status;
  };
  for (const path of [`tasks/${idText(queued)}`, "actors/guarded"]) {
    const statuses = [
      await statusOf(path, "nothing"),
      await statusOf(path, "reading"),
      await statusOf(path, "writing"),
    ];
    expect(statuses).toEqual([401, 403, 200]);
  }
  expect(await statusOf("tasks/17", "writing")).toBe(400);
  expect(String(await errorOf(queued))).toContain("cancelled by an operator at 127.0.0.1");
  await expect(counter.add(1)).rejects.toThrow("stopped by an operator at 127.0.0.1");
  running.open();
});

test("an actor is stopped by its name or ID, is disposed of, and does not restart", async () => {
  const file = join(folder.path, "journal");
  const named = await Journal.create({ name: "a/b", detached: true, restarts: 5, args: [file] });
  const unnamed = await tasks.Counter.create();
  const pending = unnamed.wait().catch((error: Error) => error);
  const { actors } = await report();
  expect(actors).toMatchObject([{ name: "a/b", isDetached: true }, { isDetached: false }]);

  const stopped = await plasmid("actors", "--stop", "a/b", actors[1]!.id, "nobody");
  expect(stopped).toMatchObject({ code: 1, err: expect.stringContaining('no actor with the name or ID "nobody"') });
  expect(stopped.out).toContain("Actor a/b has stopped.\n");
  expect([(await report()).actors, linesOf(file)]).toEqual([[], ["constructed", "disposed at 0"]]);
  expect(await pending).toBeInstanceOf(ActorDiedError);
  expect(String(await pending)).toContain("it was stopped by an operator");
  await expect(named.add(1)).rejects.toThrow("it was stopped by an operator");
});

test("the metrics show the demand of tasks that could start, and the age of the oldest", async () => {
  const running = await occupy("metrics");
  const dependent = tasks.pidWith.with(GPU).submit(running.ref);
  await until(async () => (await report()).waiting === 1);
  expect(await report()).toMatchObject({ oldestQueuedMs: 0, resources: { gpu: { queued: 0 } } });

  const plain = Array.from({ length: 1100 }, (_, i) => tasks.add.submit(i, 1));
  const needy = [1, 2, 3].map(i => tasks.add.with({ resources: { gpu: 0.5 } }).submit(i, 1));
  await until(async () => (await report()).waiting === 1104);
  const { tasks: listed } = await report();
  const metrics = await (await server.fetch("/metrics")).text();
  expect(metrics.match(/^plasmid_resource_.*/gm)).toEqual([
    'plasmid_resource_demand{store="main",resource="cpus",state="queued"} 1103',
    'plasmid_resource_demand{store="main",resource="gpu",state="queued"} 1.5',
    'plasmid_resource_demand{store="main",resource="cpus",state="running"} 1',
    'plasmid_resource_demand{store="main",resource="gpu",state="running"} 0',
    'plasmid_resource_capacity{store="main",resource="cpus"} 1',
    'plasmid_resource_capacity{store="main",resource="gpu"} 2',
  ]);
  const seconds = Number(/^plasmid_oldest_queued_task_age_seconds\{store="main"\} (.+)/m.exec(metrics)![1]);
  expect(Math.round(seconds * 1000)).toBeGreaterThanOrEqual(Math.max(1, listed[2]!.ageMs!));

  running.open();
  await pool.store.get([dependent, ...plain, ...needy]);
  await until(async () => (await report()).tasks.length === 0);
  expect(await report()).toMatchObject({ oldestQueuedMs: 0, resources: { cpus: { queued: 0, running: 0 } } });
});
