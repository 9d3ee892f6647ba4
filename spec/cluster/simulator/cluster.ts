/** Runs the state machines of several nodes against a fake Redis, network and stores, on virtual time. */

import type { Effect, Event } from "../../../src/cluster/tasks/core/events.ts";
import { isQuiet } from "../../../src/cluster/tasks/core/machine.ts";
import { type Random, randomFrom } from "../../support/random.ts";
import { Clock } from "../../tasks/simulator/clock.ts";
import { check } from "../../tasks/simulator/pool.ts";
import { Network } from "./network.ts";
import { Node } from "./node.ts";
import { RENEWAL_MS, Redis } from "./redis.ts";
import { type Incident, type Scenario, scenarioOf } from "./scenario.ts";
import { CLIENT, type Server } from "./server.ts";
import { Task } from "./task.ts";
import { fieldsOf, Trace } from "./trace.ts";

/** Every task ends at most this long after the last incident. */
const TIME_LIMIT_MS = 90_000;

/** By then, the streams of dead nodes have expired too. */
const CLEANUP_LIMIT_MS = 150_000;

/** Pauses and network faults that last less than this in total cost no task. */
const HARMLESS_DISRUPTION_MS = 15_000;

/** The workers have started by the time that the scenario begins. */
const START_MS = 30;

/** A fault to plant, by changing what passes between the task queue's state machine and its host. */
export interface Plant {
  readonly event?: (event: Event, server: Server) => Event;
  /** Returns true if it has dealt with the effect. */
  readonly effect?: (effect: Effect, server: Server) => boolean;
}

export interface Options {
  readonly plant?: Plant;
  /** Replaces parts of the scenario that the seed stands for. */
  readonly change?: Partial<Scenario>;
  /** Collects the faults, messages and transitions that occur. */
  readonly seen?: Set<string>;
}

/** Runs a schedule. @throws Error with the seed and a trace, if a check fails or a state is ever invalid */
export function simulate(seed: number, options: Options = {}): Cluster {
  try {
    return new Cluster(seed, options).run();
  } catch (cause) {
    const cluster = new Cluster(seed, options, new Trace());
    try {
      cluster.run();
    } catch {
      // The same failure, this time with a trace.
    }
    throw new Error(`${(cause as Error).message}\nSeed ${seed}:\n${cluster.describe()}\n${cluster.trace}`, { cause });
  }
}

export class Cluster {
  readonly clock = new Clock();
  readonly redis = new Redis(this.clock);
  readonly network = new Network(this);
  readonly random: Random;
  readonly scenario: Scenario;
  readonly plant: Plant;
  readonly seen: Set<string>;
  readonly nodes: readonly Node[];
  /** By name, subtasks included. */
  readonly tasks = new Map<string, Task>();
  readonly topLevel: Task[] = [];
  /** The number of faults so far that may have cost a running task or a result, according to the docs. */
  losses = 0;
  /** The nodes that others may have given up on. */
  readonly excused = new Set<Node>();
  /** When a node or Redis first became unavailable. */
  troubledAt = Infinity;
  /** When a task last ended. */
  endedAt = 0;
  #disruptedMs = 0;

  constructor(
    seed: number,
    { plant = {}, change, seen = new Set() }: Options,
    readonly trace?: Trace,
  ) {
    this.random = randomFrom(Math.imul(seed, 0x9e3779b1));
    this.scenario = { ...scenarioOf(this.random), ...change };
    this.plant = plant;
    this.seen = seen;
    this.nodes = this.scenario.nodes.map((setup, index) => new Node(this, setup, index));
  }

  /** Whether messages may have been lost or held up. */
  get isDisrupted(): boolean {
    return this.#disruptedMs > 0;
  }

  run(): this {
    const { clock, nodes, scenario } = this;
    for (const node of nodes) node.start();
    for (const { setup } of nodes) if (setup.defect !== undefined) this.seen.add(setup.defect);
    for (const { at, owner, program } of scenario.calls) {
      const task = new Task(program, nodes[owner]!);
      this.topLevel.push(task);
      clock.at(START_MS + at, () => this.#submit(task));
    }
    for (const incident of scenario.incidents) clock.at(START_MS + incident.at, () => this.#cause(incident));
    const calmAt = START_MS + Math.max(0, ...scenario.incidents.map(({ at, ms }) => at + ms));
    this.#runUntil(calmAt + TIME_LIMIT_MS, () => this.#read());
    this.#checkPace();
    this.#runUntil(calmAt + TIME_LIMIT_MS, () => (clock.now > calmAt ? this.#read() : "hang: an incident"));
    for (const node of nodes) this.#whenServing(node, server => this.#disconnect(server));
    this.#runUntil(clock.now + CLEANUP_LIMIT_MS, () => this.#leftover());
    for (const { server, isOff } of nodes) if (!isOff) this.#checkLineage(server);
    return this;
  }

  nodeOf(id: string): Node {
    return this.nodes[id.charCodeAt(0) - 65]!;
  }

  onExpelled(node: Node): void {
    this.trace?.add(this.clock.now, node.id, "is expelled");
    this.seen.add("expelled");
    this.#excuse(node);
  }

  describe(): string {
    const { nodes, calls, incidents: _, ...settings } = this.scenario;
    const setups = nodes.map((setup, index) => `node ${this.nodes[index]!.id} ${fieldsOf(setup)}`);
    const tasks = calls.map(({ owner, program: { id, file: _, inputs: __, needs, ...program } }) => {
      const names = needs.map(index => `task${calls[index]!.program.id}`);
      return `task${id}(${names}) of ${this.nodes[owner]!.id} ${fieldsOf(program)}`;
    });
    return [fieldsOf(settings), ...setups, ...tasks].join("\n");
  }

  // Runs until `complaint` returns none, which it is asked less and less often.
  #runUntil(limit: number, complaint: () => string | undefined): void {
    const { clock } = this;
    for (let ms = 10; ; ms = Math.min(1.5 * ms, RENEWAL_MS)) {
      let isDue = false;
      clock.after(ms, () => (isDue = true));
      while (!isDue) clock.step();
      const text = complaint();
      if (text === undefined) return;
      check(clock.now < limit, () => text);
    }
  }

  #whenServing(node: Node, work: (server: Server) => void): void {
    const { server } = node;
    if (server.takesRequests) server.turn(() => work(server));
    else if (!node.isOff) this.clock.after(50, () => this.#whenServing(node, work));
  }

  // The client submits its tasks in order, and holds them back while its server restarts.
  #submit(last: Task): void {
    const { home } = last;
    this.#whenServing(home, server => {
      for (const task of this.topLevel.slice(0, this.topLevel.indexOf(last) + 1)) {
        if (task.home !== home || home.hasNoClient || home.tasks.includes(task)) continue;
        home.tasks.push(task);
        server.accept(task, CLIENT);
      }
    });
  }

  // Once a client's tasks have ended, it reads their results.
  #read(): string | undefined {
    const missing = this.topLevel.filter(
      task => !task.home.hasNoClient && task.home.entryOf(task).result === undefined,
    );
    for (const task of missing) {
      const { server } = task.home;
      const entry = task.home.entryOf(task);
      if (server.state.jobs.size === 0 && entry.waiters.length === 0 && entry.at !== undefined)
        server.after(0, () => server.whenStored([entry], () => {}));
    }
    if (missing.length === 0) return undefined;
    const jobs = this.nodes.flatMap(({ id, server }) =>
      server.isAlive ? [...server.state.jobs.values()].map(job => `${job.call.task} is ${job.state} on ${id}`) : [],
    );
    return `hang: ${missing.map(({ name }) => name).join(", ")} (${jobs.join(", ")})`;
  }

  // Without faults, no task waits for a timeout, such as the expiry of an offer.
  #checkPace(): void {
    const { nodes, calls, incidents } = this.scenario;
    if (incidents.length > 0 || nodes.some(({ defect }) => defect === "unreachable" || defect === "wrongSecret"))
      return;
    const limit =
      START_MS + (calls.at(-1)?.at ?? 0) + [...this.tasks.values()].reduce((sum, task) => sum + task.maxMs, 0);
    check(this.endedAt <= limit, () => `slow: the last task ended at ${this.endedAt} ms, and not by ${limit} ms`);
  }

  #disconnect(server: Server): void {
    server.node.hasNoClient = true;
    server.disconnect(CLIENT);
  }

  #leftover(): string | undefined {
    for (const { id, server, isOff, hasNoClient } of this.nodes) {
      if (isOff) continue;
      const { state, clients, guests, streams } = server.queue;
      const sessions = [...state.sessions.values()];
      const counts = {
        "a stopped server or a client": Number(!server.takesRequests || !hasNoClient),
        jobs: server.state.jobs.size + state.tasks.size,
        "running functions": server.liveWorkers.filter(({ running }) => running.size > 0).length,
        guests: state.guests.size + guests.size,
        // The number 0 stands for the server itself, which never disconnects.
        "clients of other nodes": [...clients.keys()].filter(({ number }) => number !== 0).length,
        lanes: state.lanes.size + state.parked.size,
        offers: streams.posted.size + state.held.size,
        messages: Number(!isQuiet(state)),
        "sessions with nodes that have left": sessions.filter(({ node }) => this.nodeOf(node).isOff).length,
        fetches: server.results.fetching.size,
      };
      for (const [what, count] of Object.entries(counts)) if (count > 0) return `left behind on ${id}: ${what}`;
    }
    return this.redis.entries.length > 0 ? "left behind in Redis: offers" : undefined;
  }

  #checkLineage({ results: { graph }, node }: Server): void {
    check(graph.bytes <= this.scenario.lineageBytes, () => `over budget: lineage on ${node.id}`);
    for (const entry of graph.nextToCheck(Infinity)) graph.markUnreferenced(entry);
    check(graph.size + graph.bytes === 0, () => `left behind on ${node.id}: lineage`);
  }

  #excuse(node: Node): void {
    this.losses++;
    this.excused.add(node);
  }

  #disrupt(ms: number): void {
    this.#disruptedMs += ms;
    if (this.#disruptedMs < HARMLESS_DISRUPTION_MS) return;
    this.losses++;
    for (const node of this.nodes) this.excused.add(node);
  }

  #cause({ type, ms, node: index, target }: Incident): void {
    const { clock, redis, network, nodes } = this;
    const node = nodes[index]!;
    const { server } = node;
    const pick = <T>(items: readonly T[]): T | undefined => items[target % items.length];
    const until = clock.now + ms;
    const startAgain = () => clock.after(ms, () => node.start([...server.results.graph.derivations()]));
    const failStreams = ({ server }: Node) => server.after(0, () => server.queue.streams.fail());
    if (!server.isAlive && !type.startsWith("redis")) return;
    this.seen.add(type);
    this.trace?.add(clock.now, node.id, `INCIDENT ${type} for ${ms} ms`);
    if (!["cancel", "disconnect", "workerCrash"].includes(type)) this.troubledAt = Math.min(this.troubledAt, clock.now);
    switch (type) {
      case "kill":
        this.#excuse(node);
        node.switchOff();
        break;
      case "crash":
        this.losses++;
        server.exit();
        startAgain();
        break;
      case "restart":
        server.after(0, () => server.isStopping || server.stop(startAgain));
        break;
      case "drain":
        server.after(0, () => this.#drain(server, ms));
        break;
      case "shortPause":
      case "longPause":
        this.#disrupt(ms);
        node.pausedUntil = Math.max(node.pausedUntil, until);
        break;
      case "workerCrash":
        server.after(0, () => pick(server.liveWorkers)?.crash());
        break;
      case "redisRestart":
      case "redisDataLoss":
      case "redisOutage":
        redis.restart(ms, type !== "redisDataLoss");
        nodes.forEach(failStreams);
        break;
      case "redisCutOff":
        node.cutOffUntil = Math.max(node.cutOffUntil, until);
        failStreams(node);
        break;
      case "missingAcl":
        this.excused.add(node);
        node.lacksAclUntil = Math.max(node.lacksAclUntil, until);
        failStreams(node);
        break;
      case "lossyNetwork":
        this.#disrupt(ms);
        network.degrade(ms);
        break;
      case "partition": {
        const other = pick(nodes.filter(other => other !== node))!;
        // A request that is swallowed fails only after its timeout.
        this.#disrupt(ms + 10_000);
        network.cut(node, other, ms);
        if (target < 50) network.cut(other, node, ms);
        break;
      }
      case "cancel":
        server.after(0, () => node.tasks.length > 0 && server.cancel(pick(node.tasks)!));
        break;
      case "disconnect":
        for (const task of node.tasks) task.isCancelled = true;
        this.#whenServing(node, current => this.#disconnect(current));
    }
  }

  // A node without a client leaves once it has no work, and hands the results that only it has to their owners.
  #drain(server: Server, ms: number): void {
    const { node, queue, state } = server;
    if (queue.state.isDraining) return;
    const hasClient = this.topLevel.some(({ home }) => home === node);
    server.setDraining(true);
    server.poll(
      () => !hasClient && node.reachesRedis && state.jobs.size === 0 && isQuiet(queue.state),
      ms,
      isDrained => {
        if (server.isStopping) return;
        if (!isDrained) return server.setDraining(false);
        for (const [task, { result }] of node.store) {
          const entry = task.home.store.get(task);
          if (entry?.at !== node || result === undefined) continue;
          entry.result ??= result;
          task.home.server.after(0, () => task.home.server.put(task, result));
        }
        this.seen.add("drained");
        this.excused.add(node);
        this.redis.leases.delete(node);
        queue.streams.close();
        node.switchOff();
      },
    );
  }
}
