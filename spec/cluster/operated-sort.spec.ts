/** One large job, while everything happens that an operator does to a cluster, and a machine dies. */

import { describe, expect, test } from "bun:test";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { checkSorted } from "../../perf/cluster/sort.ts";
import { root } from "../../scripts/paths.ts";
import { DEFAULT_TIMEOUTS, type Timeouts } from "../../src/base/timeouts.ts";
import type { DrainStatus } from "../../src/cluster/drain/drain.ts";
import { Pool } from "../../src/tasks/index.ts";
import { run as plasmid } from "../cli/plasmid.ts";
import { withoutDirectory } from "../support/directory.ts";
import fc from "../support/fast-check.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { FAST_DEATH, PATIENT, reportOf, TestCluster, type TestNode } from "./cluster.ts";
import { drainRequest } from "./drain.ts";
import { Permits, submitPacedSort, TASK_COUNT } from "./paced-sort.ts";

const MIB = 2 ** 20;

/** The program is connected to n0. The drained node is replaced by n3. */
const NAMES = ["n0", "n1", "n2"];
const STEPS = ["restart n1", "restart n0", "restart n2", "drain n1", "restart Redis", "kill n2"] as const;
type Step = (typeof STEPS)[number];

interface Plan {
  readonly steps: readonly Step[];
  readonly capacity: number;
  readonly seed: number;
  /**
   * How many tasks may finish on each node before the first step, and then in the cluster from the start of each step.
   * Together they are fewer than the job needs, so it is under way during all steps.
   */
  readonly permits: readonly number[];
  readonly timeouts: Timeouts;
}

/** A log line that means more than the expected absence of a node or of Redis. */
const FAULT = /^.*(failed|cannot be recomputed|misconfigured|invalid).*$/gm;

class Site implements AsyncDisposable {
  readonly disk = temporaryFolder("operated");
  readonly permits = new Permits(join(this.disk.path, "permits"));
  readonly #plan: Plan;
  readonly #nodes = new Map<string, TestNode>();
  /** Each server that has been started, with its whole log once it has exited. */
  readonly #servers: { name: string; server: TestNode["server"]; ended: Promise<void> }[] = [];
  cluster!: TestCluster;

  constructor(plan: Plan) {
    this.#plan = plan;
  }

  get nodes(): TestNode[] {
    return [...this.#nodes.values()];
  }

  /** Whether a node has been killed, or counted as dead because the machine is overloaded. */
  get hasLostNode(): boolean {
    return !this.#nodes.has("n2") || this.log.includes("node died");
  }

  get log(): string {
    const lines = this.#servers.flatMap(({ name, server }) => server.log.split("\n").map(line => `${line} (${name})`));
    return lines.sort().join("\n");
  }

  async start(): Promise<TestNode> {
    this.cluster = await TestCluster.start(0, [], { timeouts: this.#plan.timeouts });
    const [first] = await Promise.all(NAMES.map(name => this.#add(name)));
    await this.cluster.untilComplete();
    return first!;
  }

  async perform(step: Step): Promise<void> {
    const [action, name] = step.split(" ") as [string, string];
    const node = this.#nodes.get(name)!;
    if (name === "Redis") {
      await this.cluster.directory.kill();
      await this.cluster.directory.start();
    } else if (action === "restart") {
      await node.stop();
      expect(node.server.child.exitCode).toBe(0);
      await node.start();
      this.#watch(name, node);
    } else if (action === "drain") {
      await Promise.all([this.retire(name), this.#add("n3")]);
      // If Redis lost the departure before a node had read it, that node would retain its objects for the node timeout.
      for (const { connection } of this.nodes)
        await until(async () => (await connection.nodes()).every(other => other.name !== name));
    } else {
      await this.#switchOff(name);
    }
  }

  /** Whether tasks are running on the node that a step concerns, or on all nodes. */
  async isBusy(step: Step): Promise<boolean> {
    const name = step.split(" ")[1]!;
    const nodes = name === "Redis" ? this.nodes : [this.#nodes.get(name)!];
    return (await Promise.all(nodes.map(reportOf))).every(({ running }) => running > 0);
  }

  async retire(name: string): Promise<DrainStatus> {
    const node = this.#nodes.get(name)!;
    // The drain waits for the tasks that are running on its node.
    const isDraining = async () => (await drainRequest(node, "GET")).state !== "active";
    const [ran] = await Promise.all([
      plasmid(["drain", "--json", "--timeout", "60", "--directory", node.folder.path]),
      until(isDraining).then(() => this.permits.waive(name)),
    ]);
    expect(ran).toMatchObject({ code: 0 });
    await node.stop();
    await this.#switchOff(name);
    return JSON.parse(ran.out);
  }

  spillFiles(): string[] {
    return [...this.#nodes.keys()].flatMap(name =>
      readdirSync(join(this.disk.path, name), { recursive: true, withFileTypes: true }).flatMap(entry =>
        entry.name.endsWith(".spill") ? [join(entry.parentPath, entry.name)] : [],
      ),
    );
  }

  /** The servers and workers of all nodes, past and present, that are running. */
  processes(): string[] {
    const isOurs = (pid: string) => {
      try {
        return readFileSync(`/proc/${pid}/environ`, "latin1").includes(this.disk.path);
      } catch {
        return false;
      }
    };
    return readdirSync("/proc").filter(isOurs);
  }

  async untilLogged(): Promise<void> {
    await Promise.all(this.#servers.map(({ ended }) => ended));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster?.[Symbol.asyncDispose]();
    this.disk[Symbol.dispose]();
  }

  async #add(name: string): Promise<TestNode> {
    const store = ["--capacity", String(this.#plan.capacity), "--spill", join(this.disk.path, name)];
    // Tasks that wait for a permit would use up any timeout.
    const tasks = ["--workers", "2", "--modules", root, "--shutdown-timeout", "0.5"];
    const launcher = ["env", `TEST_SITE=${this.disk.path}`, `TEST_NODE=${name}`];
    // The job has to wait out the timeout of the node that is killed. With less than the default, a busy machine would
    // make that node count as dead while it starts its workers and scans their code.
    const timeouts = name === "n2" ? { nodeLifeMs: DEFAULT_TIMEOUTS.nodeLifeMs } : {};
    const node = await this.cluster.add([...store, ...tasks, "--node-name", name], { launcher, timeouts });
    this.#nodes.set(name, node);
    this.#watch(name, node);
    return node;
  }

  #watch(name: string, { server }: TestNode): void {
    this.#servers.push({ name, server, ended: server.readLog() });
  }

  // Kills the server and deletes the store.
  async #switchOff(name: string): Promise<void> {
    const node = this.#nodes.get(name)!;
    this.#nodes.delete(name);
    await node[Symbol.asyncDispose]();
  }
}

async function operate(site: Site, { steps, capacity, seed, permits: [first, ...counts] }: Plan): Promise<void> {
  const owner = await site.start();
  await using pool = await Pool.connect("main", { directory: owner.folder.path });
  const { permits } = site;
  const size = { bytes: 4 * capacity, seed };
  const summaries = submitPacedSort(pool, permits, size);
  const reading = pool.store.get(summaries);

  // Every node gets results that the job needs until its last merge.
  for (const name of NAMES) permits.grant(first!, name);
  for (const [i, step] of steps.entries()) {
    await Promise.race([reading, until(() => permits.unused === 0)]);
    // Near the end of a stage, or behind a recomputation, there may be too few tasks for all nodes.
    const isShortOfTasks = () => {
      const { done } = pool.progress();
      return (done >= 20 && done < 30) || done >= 60 || site.hasLostNode;
    };
    await until(async () => isShortOfTasks() || (await site.isBusy(step)));
    if (!site.hasLostNode) expect(site.log).not.toContain("recomputing");
    permits.grant(counts[i]!);
    await site.perform(step);
    expect(pool.progress().done).toBeLessThan(TASK_COUNT);
  }
  permits.waive();
  checkSorted(await reading, size);
  await until(() => pool.progress().waiting + pool.progress().running === 0);
  expect(pool.progress()).toEqual({ waiting: 0, running: 0, done: TASK_COUNT, failed: 0 });

  for (const summary of summaries) summary[Symbol.dispose]();
  await expectNothingLeft(site);
}

/** The objects that are not just a cache. */
function retainedIn({ store }: TestNode) {
  return [...store.objects()].filter(
    ({ state, pins, handles, leases }) => state !== "sealed" || pins + handles + leases > 0,
  );
}

async function expectNothingLeft(site: Site): Promise<void> {
  const leftovers = () => {
    // An idle process may keep a dropped ref until a store asks for a garbage collection, as a full one does.
    for (const { store } of site.nodes) store.internals.gc.collectAll();
    Bun.gc(true);
    return [...site.nodes.flatMap(retainedIn), ...site.spillFiles()];
  };
  await until(() => leftovers().length === 0).catch(() => expect(leftovers()).toEqual([]));
  for (const name of ["n3", "n0"]) expect((await site.retire(name)).movedObjects).toBe(0);
  await until(() => site.processes().length === 0);
  expect(await site.cluster.directory.command("KEYS", "*")).toEqual([]);
  await site.untilLogged();
  expect(site.log.match(FAULT)).toBeNull();
}

/** Returns the log of all servers. */
async function run(plan: Plan): Promise<string> {
  await using site = new Site(plan);
  try {
    await operate(site, plan);
  } catch (error) {
    console.error(plan, site.log);
    throw error;
  }
  return site.log;
}

/** Any order in which a node is restarted before it goes away, at any stage of the job. */
const plans = fc.record({
  steps: fc
    .shuffledSubarray([...STEPS], { minLength: STEPS.length })
    .filter(steps => steps.indexOf("restart n1") < steps.indexOf("drain n1"))
    .filter(steps => steps.indexOf("restart n2") < steps.indexOf("kill n2")),
  capacity: fc.constantFrom(4 * MIB, 16 * MIB),
  seed: fc.nat(1000),
  permits: fc.tuple(fc.integer({ min: 1, max: 6 }), ...STEPS.map(() => fc.constantFrom(0, 4, 8, 11))),
  timeouts: fc.constant(DEFAULT_TIMEOUTS),
});

/** Each takes minutes, so they only run when a seed asks for exploration. */
const randomPlans = await fc.sample(plans, { numRuns: process.env.PLASMID_FUZZ_SEED === undefined ? 0 : 4 });

describe.skipIf(withoutDirectory)("a sort of more than the cluster's memory finishes and leaves nothing behind", () => {
  test("through a rolling restart, a drain, a restart of Redis and a death", async () => {
    const timeouts = { ...PATIENT, fetchAnswerMs: PATIENT.fetchSilenceMs, nodeGoneMs: FAST_DEATH.nodeGoneMs };
    const log = await run({
      steps: STEPS,
      capacity: 4 * MIB,
      seed: 0,
      permits: [4, 4, 4, 14, 2, 2, 2],
      timeouts,
    });
    expect(log).toMatch(/drained movedObjects=[1-9]/);
    expect(log).toContain("recomputing a lost result");
  }, 300_000);

  test.each(randomPlans)("in the order $steps", plan => run(plan).then(() => {}), 300_000);
});
