/** Runs the state machines of several nodes against a fake Redis, network and stores, on virtual time. */

import type { Effect, Event } from "../../../src/cluster/tasks/state-machine/events.ts";
import { isQuiet } from "../../../src/cluster/tasks/state-machine/machine.ts";
import { STREAM_BLOCK_MS } from "../../../src/cluster/timeouts.ts";
import { type Random, randomFrom } from "../../support/random.ts";
import { Clock } from "../../tasks/simulator/clock.ts";
import { check } from "../../tasks/simulator/pool.ts";
import { Actor } from "./actor.ts";
import { withActors } from "./actor-scenario.ts";
import { Network } from "./network.ts";
import { Node } from "./node.ts";
import { Progress } from "./progress.ts";
import { RENEWAL_MS, Redis } from "./redis.ts";
import { type Incident, RECOVERY_MS, type Scenario, scenarioOf, troubleMsOf } from "./scenario.ts";
import type { Server } from "./server.ts";
import { Task } from "./task.ts";
import { fieldsOf, Trace } from "./trace.ts";
import { Traffic } from "./traffic.ts";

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
  /** Adds random actors, with their callers and further incidents. */
  readonly hasActors?: boolean;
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
  readonly progress = new Progress(this);
  readonly traffic = new Traffic(this);
  readonly random: Random;
  readonly scenario: Scenario;
  readonly plant: Plant;
  readonly seen: Set<string>;
  readonly nodes: readonly Node[];
  readonly actors: readonly Actor[];
  /** By name, subtasks included. */
  readonly tasks = new Map<string, Task>();
  readonly topLevel: Task[] = [];
  /** The number of faults so far that may have cost a result, according to the docs. */
  losses = 0;
  /** The nodes that others may have given up on. */
  readonly excused = new Set<Node>();
  /** When a node or Redis first became unavailable. */
  troubledAt = Infinity;
  /** From then on, the faults so far have no effect on where and when tasks run. */
  calmAt = 0;
  /** When a task last ended. */
  endedAt = 0;
  #disruptedMs = 0;

  constructor(
    seed: number,
    { plant = {}, hasActors, change, seen = new Set() }: Options,
    readonly trace?: Trace,
  ) {
    this.random = randomFrom(Math.imul(seed, 0x9e3779b1));
    const scenario = scenarioOf(this.random);
    this.scenario = { ...(hasActors ? withActors(scenario, this.random) : scenario), ...change };
    this.plant = plant;
    this.seen = seen;
    this.nodes = this.scenario.nodes.map((setup, index) => new Node(this, setup, index));
    const { actors = [] } = this.scenario;
    this.actors = actors.map((setup, index) => new Actor(`actor${index}`, setup, this.nodes[setup.owner]!));
  }

  /** Whether messages may have been lost or held up. */
  get isDisrupted(): boolean {
    return this.#disruptedMs > 0;
  }

  run(): this {
    const { clock, nodes, scenario } = this;
    for (const node of nodes) node.start();
    for (const { setup } of nodes) this.seen.add(setup.defect ?? setup.breakage ?? "healthy");
    for (const { at, owner, client, program } of scenario.calls) {
      const task = new Task(program, nodes[owner]!, client);
      this.topLevel.push(task);
      clock.at(START_MS + at, () => this.#submit(task));
    }
    for (const actor of this.actors) actor.run(START_MS);
    for (const incident of scenario.incidents) clock.at(START_MS + incident.at, () => this.#cause(incident));
    const lastAt = START_MS + Math.max(0, ...scenario.incidents.map(({ at, ms }) => at + ms));
    const limit =
      Math.max(lastAt, ...scenario.calls.map(({ at }) => at), ...this.actors.map(({ setup }) => setup.until)) +
      TIME_LIMIT_MS;
    this.#runUntil(limit, () => this.#read());
    this.#checkPace();
    this.#runUntil(limit, () => (clock.now > lastAt ? this.#read() : "hang: an incident"));
    for (const node of nodes) for (const client of node.clients) this.#disconnect(node, client);
    this.#runUntil(clock.now + CLEANUP_LIMIT_MS, () => this.#leftover());
    for (const { server, isOff } of nodes) if (!isOff) this.#checkLineage(server);
    return this;
  }

  nodeOf(id: string): Node {
    return this.nodes[id.charCodeAt(0) - 65]!;
  }

  /** Notes a fault that lasts for `ms`. */
  disturb(ms = 0): void {
    this.calmAt = Math.max(this.calmAt, this.clock.now + ms + RECOVERY_MS);
  }

  /** Notes a fault of a node that may cost its results, and the tasks that it has or takes within `ms`. */
  doubt(node: Node, ms: number): void {
    this.losses++;
    node.doubtedUntil = Math.max(node.doubtedUntil, this.clock.now + ms);
  }

  onExpelled(node: Node): void {
    this.trace?.add(this.clock.now, node.id, "is expelled");
    this.seen.add("expelled");
    // A node that cannot be reached does not learn that its dialog has ended, so its last read may swallow an offer.
    this.disturb(node.setup.defect === "unreachable" ? STREAM_BLOCK_MS : 0);
    this.#excuse(node, RECOVERY_MS);
  }

  describe(): string {
    const { nodes, calls, incidents: _, actors: __, ...settings } = this.scenario;
    const setups = nodes.map((setup, index) => `node ${this.nodes[index]!.id} ${fieldsOf(setup)}`);
    const tasks = calls.map(({ owner, client, program: { id, file: _, inputs: __, needs, ...program } }) => {
      const names = needs.map(index => `task${calls[index]!.program.id}`);
      return `task${id}(${names}) of ${this.nodes[owner]!.id}${client} ${fieldsOf(program)}`;
    });
    const actors = this.actors.map(({ name, setup }) => `${name} ${fieldsOf(setup)}`);
    return [fieldsOf(settings), ...setups, ...tasks, ...actors].join("\n");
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

  whenServing(node: Node, work: (server: Server) => void): void {
    const { server } = node;
    if (server.takesRequests) server.turn(() => work(server));
    else if (!node.isOff) this.clock.after(50, () => this.whenServing(node, work));
  }

  // The client submits its tasks in order, and holds them back while its server restarts.
  #submit(last: Task): void {
    const { home } = last;
    this.whenServing(home, server => {
      for (const [index, task] of this.topLevel.entries()) {
        const isDue = this.scenario.calls[index]!.at <= this.clock.now - START_MS || task === last;
        if (isDue && task.home === home && task.hasClient && task.submittedAt === Infinity) {
          home.tasks.push(task);
          server.accept(task, task.client);
        }
        if (task === last) return;
      }
    });
  }

  // Once all tasks have been submitted and a client's have ended, it reads their results.
  #read(): string | undefined {
    const missing = this.topLevel.filter(task => task.hasClient && task.home.entryOf(task).result === undefined);
    for (const task of missing.some(({ submittedAt }) => submittedAt === Infinity) ? [] : missing) {
      const { server } = task.home;
      const entry = task.home.entryOf(task);
      if (server.taskCount === 0 && entry.waiters.length === 0 && entry.at !== undefined)
        server.after(0, () => server.whenStored([entry], () => {}));
    }
    const living = this.actors.filter(({ hasEnded }) => !hasEnded);
    const calls = living.flatMap(({ invocations }) => invocations.filter(({ outcome }) => outcome === undefined));
    if (missing.length + living.length === 0) return undefined;
    const jobs = this.nodes.flatMap(({ id, server }) =>
      server.isAlive ? [...server.state.jobs.values()].map(job => `${job.call.task} is ${job.state} on ${id}`) : [],
    );
    return `hang: ${[...missing, ...living, ...calls].map(({ name }) => name).join(", ")} (${jobs.join(", ")})`;
  }

  // Without faults, no task waits for a timeout, such as the expiry of an offer.
  #checkPace(): void {
    const { calls, incidents } = this.scenario;
    if (incidents.length + this.actors.length > 0 || this.calmAt > 0) return;
    const limit =
      START_MS + (calls.at(-1)?.at ?? 0) + [...this.tasks.values()].reduce((sum, task) => sum + task.maxMs, 0);
    check(this.endedAt <= limit, () => `slow: the last task ended at ${this.endedAt} ms, and not by ${limit} ms`);
  }

  #disconnect(node: Node, client: number): void {
    this.whenServing(node, server => node.clients.delete(client) && server.disconnect(client));
  }

  #leftover(): string | undefined {
    for (const { id, server, isOff, clients: own } of this.nodes) {
      if (isOff) continue;
      const { state, clients, guests, streams } = server.queue;
      const dialogs = [...state.dialogs.values()];
      // The number 0 stands for the server itself, which never disconnects.
      const isClient = ({ number }: { number: number }) => number !== 0;
      const counts = {
        "a stopped server or a client": Number(!server.takesRequests || own.size > 0),
        jobs: server.state.jobs.size + state.tasks.size,
        "running functions": server.liveWorkers.filter(({ running }) => running.size > 0).length,
        actors: server.actors.size,
        guests: state.guests.size + guests.size,
        "clients of other nodes": [...clients.keys()].some(isClient),
        "clients in dialogs": dialogs.some(
          ({ clients, servedClients }) =>
            clients.values().some(isClient) || servedClients.values().some(number => number !== 0),
        ),
        groups: state.groups.size + state.surpluses.size + state.parked.size,
        lines: Number(!state.locating.isEmpty || !state.arriving.isEmpty),
        offers: streams.posted.size + state.openOffers.size,
        messages: Number(!isQuiet(state)),
        // A node that cannot be reached is pinged for as long as it is listed.
        timers: Number(state.tickAt < Infinity && this.nodes.every(({ setup }) => setup.defect === undefined)),
        refusals: state.refusals.size,
        "dialogs with nodes that have left": dialogs.filter(({ node }) => this.nodeOf(node).isOff).length,
        fetches: server.results.fetching.size,
      };
      for (const [what, count] of Object.entries(counts)) if (count) return `left behind on ${id}: ${what}`;
    }
    return this.redis.entries.length > 0 ? "left behind in Redis: offers" : undefined;
  }

  #checkLineage({ results: { graph }, node }: Server): void {
    check(graph.bytes <= this.scenario.lineageBytes, () => `over budget: lineage on ${node.id}`);
    for (const entry of graph.nextToCheck(Infinity)) graph.markUnreferenced(entry);
    check(graph.size + graph.bytes === 0, () => `left behind on ${node.id}: lineage`);
  }

  #excuse(node: Node, ms: number): void {
    this.doubt(node, ms);
    this.excused.add(node);
  }

  #disrupt(ms: number): void {
    this.#disruptedMs += ms;
    if (this.#disruptedMs < HARMLESS_DISRUPTION_MS) return;
    for (const node of this.nodes) this.#excuse(node, ms + RECOVERY_MS);
  }

  #cause(incident: Incident): void {
    const { type, ms, node: index, target } = incident;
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
    if (troubleMsOf(incident) > 0) this.troubledAt = Math.min(this.troubledAt, clock.now);
    // A node that stops or drains is in no trouble while the others know about it.
    if (troubleMsOf(incident) > 0 && type !== "drain" && type !== "restart")
      this.disturb(troubleMsOf(incident) - RECOVERY_MS);
    switch (type) {
      case "kill":
        this.#excuse(node, Infinity);
        node.switchOff();
        break;
      case "crash":
        this.doubt(node, ms);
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
      case "fullStore":
        node.fullUntil = Math.max(node.fullUntil, until);
        break;
      case "deploy":
        node.version ||= 1;
        break;
      case "cancel":
        server.after(0, () => node.tasks.length > 0 && server.cancel(pick(node.tasks)!));
        break;
      case "disconnect": {
        const client = pick(node.tasks)?.client ?? 1;
        for (const task of node.tasks) task.isCancelled ||= task.client === client;
        this.#disconnect(node, client);
      }
    }
  }

  // A node without a client leaves once it has no work, and hands the results that only it has to their owners.
  #drain(server: Server, ms: number): void {
    const { node, queue, state } = server;
    if (queue.state.isDraining) return;
    const hasClient = [...this.topLevel, ...this.actors].some(({ home }) => home === node);
    server.setDraining(true);
    const resume = () => server.isStopping || server.setDraining(false);
    if (hasClient) return void server.after(ms, resume);
    const isEmpty = () => {
      if (!node.reachesRedis || server.taskCount > 0 || !isQuiet(queue.state)) return false;
      // The actors that cannot move end with the node.
      if (!server.actors.values().some(({ isLeaving }) => isLeaving)) for (const host of server.actors) host.end();
      return state.jobs.size === 0;
    };
    server.poll(isEmpty, ms, isDrained => {
      if (server.isStopping || !isDrained) return void resume();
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
    });
  }
}
