import { afterEach, expect, test } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { Store } from "../../src/index.ts";
import type { HostReport } from "../../src/server/tasks/host-report.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { Child, endProcesses } from "../store/process.ts";
import { type Random, randomFrom, SEED } from "../support/random.ts";
import { EAGER_POLLING, timeoutsEnv } from "../support/timeouts.ts";
import { heldCount } from "./kept.ts";

/** The seconds that each test lasts. `verify:soak` sets 300. */
const SECONDS = Number(process.env.PLASMID_TASKS_SOAK_SECONDS ?? 10);
/** Within this time, the store notices dead processes, and the actors of dead programs end. */
const END_MS = 20_000;

const TASKS = join(root, "spec", "tasks");

afterEach(endProcesses);

/** The results of all programs of a test. */
class Results {
  readonly faults: string[] = [];
  steps = 0;
}

/** A program that works with tasks: see `soak-program.ts`. */
class Program {
  readonly #child: Child;
  readonly #results: Results;
  readonly ended: Promise<void>;
  /** The last worker that has run a task. */
  worker: number | undefined;
  #isKilled = false;

  constructor(how: "open" | "connect", directory: string, seed: number, results: Results) {
    this.#results = results;
    const command = [process.execPath, join(TASKS, "soak-program.ts"), how, directory, directory, `${seed}`];
    // Every other program polls although the machine is busy.
    this.#child = new Child(command, { ...process.env, ...(seed % 2 === 0 && timeoutsEnv(EAGER_POLLING)) });
    this.ended = this.#listen();
  }

  async kill(): Promise<void> {
    this.#isKilled = true;
    await this.#child.kill();
    await this.ended;
  }

  async end(): Promise<void> {
    this.#child.send("end");
    await this.ended;
  }

  async #listen(): Promise<void> {
    for (;;) {
      const line = await this.#child.line().catch(() => undefined);
      if (line === undefined) break;
      const { fault, worker, count } = JSON.parse(line) as { fault?: string; worker?: number; count?: number };
      if (fault !== undefined) this.#results.faults.push(fault);
      this.worker = worker ?? this.worker;
      this.#results.steps += count ?? 0;
    }
    const status = await this.#child.exited;
    if (status !== 0 && !this.#isKilled) this.#results.faults.push(`a program ends with ${status}`);
  }
}

function kill(pid: number | undefined): void {
  try {
    if (pid !== undefined) process.kill(pid, "SIGKILL");
  } catch {
    // The process has already ended.
  }
}

/** Calls `disturb` at random times, except in the last quarter. */
async function disturbFor(seconds: number, random: Random, disturb: () => Promise<void>): Promise<void> {
  const start = performance.now();
  while (performance.now() - start < seconds * 750) {
    await Bun.sleep(50 + random(500));
    await disturb();
  }
  await Bun.sleep(seconds * 250);
}

/** Waits until no process holds an object of the store. */
async function checkLeftovers(store: Store, directory: string): Promise<void> {
  // A waiting process looks for dead ones.
  for (const end = performance.now() + END_MS; heldCount(store) > 0 && performance.now() < end;)
    await store.wait(["nothing"], { timeout: 200 });
  expect(heldCount(store)).toBe(0);
  store.check();
  expect(readdirSync(directory).filter(name => name.startsWith(".worker"))).toEqual([]);
}

test(
  `a program keeps working in ${SECONDS} s of kills of its workers and itself (PLASMID_TEST_SEED=${SEED})`,
  async () => {
    using folder = new TestFolder();
    using store = Store.open("main", { directory: folder.path, capacity: "128MiB" });
    const random = randomFrom(SEED);
    const results = new Results();
    let seed = SEED;
    let program = new Program("open", folder.path, seed, results);
    await disturbFor(SECONDS, random, async () => {
      if (random(6) > 0) return kill(program.worker);
      await program.kill();
      program = new Program("open", folder.path, ++seed, results);
    });
    await program.end();
    expect(results.faults).toEqual([]);
    expect(results.steps).toBeGreaterThan(0);
    await checkLeftovers(store, folder.path);
  },
  (SECONDS + 90) * 1000,
);

test(
  `programs can share a server in ${SECONDS} s of kills of all processes (PLASMID_TEST_SEED=${SEED})`,
  async () => {
    using folder = new TestFolder();
    const start = () => ServeProcess.start(folder.path, ["--capacity", "128MiB", "--workers", "2", "--modules", TASKS]);
    const random = randomFrom(SEED);
    const results = new Results();
    let seed = SEED;
    let server = await start();
    using store = Store.open("main", { directory: folder.path });
    const newProgram = () => new Program("connect", folder.path, ++seed, results);
    const programs = [newProgram(), newProgram()];
    await disturbFor(SECONDS, random, async () => {
      const event = random(8);
      if (event === 0) {
        server.child.kill("SIGKILL");
        await server.child.exited;
        server = await start();
      } else if (event < 3) {
        const i = random(programs.length);
        await programs[i]!.kill();
        programs[i] = newProgram();
      } else {
        const { workers, actors } = (await (await server.fetch("/v1/stores/main/tasks")).json()) as HostReport;
        const pids = [...workers, ...actors].map(({ pid }) => pid);
        kill(pids[random(pids.length)]);
      }
    });
    for (const program of programs) await program.end();
    expect(results.faults).toEqual([]);
    expect(results.steps).toBeGreaterThan(0);
    server.child.kill("SIGTERM");
    expect(await server.child.exited).toBe(0);
    await checkLeftovers(store, folder.path);
  },
  (SECONDS + 90) * 1000,
);
