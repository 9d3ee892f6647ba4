/** What has really happened to each actor and its calls, and the checks of their starts and failures against that. */

import { PARKED_TASK_TIMEOUT_MS } from "../../../src/cluster/timeouts.ts";
import { check, type Future } from "../../tasks/simulator/pool.ts";

import { ActorHost } from "./actor-host.ts";
import type { ServerCall } from "./call.ts";
import type { Node } from "./node.ts";
import { checkStarvation } from "./progress.ts";
import type { ActorSetup, MethodSetup } from "./scenario.ts";
import type { Server } from "./server.ts";

/** "gone" stands for an `ActorDiedError`. */
export type Outcome = "value" | "cancelled" | "gone";

/** How often the creator checks whether it still needs the actor. */
const POLL_MS = 250;

/** If no task starts or ends for this long, the program has a deadlock over slots or resources. */
const DEADLOCK_MS = 4000;

/** The creator gives up on an actor that keeps failing after this many losses. */
const MAX_LOSSES = 7;

export function complete(future: Future): void {
  future.result = 0;
  for (const wake of future.waiters.splice(0)) wake();
}

/** A call of a method. */
export class Invocation implements Future {
  result: 0 | undefined;
  readonly waiters: (() => void)[] = [];
  outcome: Outcome | undefined;
  /** The host whose process has started it. */
  startedBy: ActorHost | undefined;
  /** It was lost with a process or a node, and no host can know that it has not started. */
  mayHaveStarted = false;
  isCancelled = false;
  /** An argument was pending when it was made. */
  readonly hadToWait: boolean;

  constructor(
    readonly name: string,
    readonly setup: MethodSetup,
    readonly caller: string,
    readonly needs: readonly Future[],
  ) {
    this.hadToWait = !this.isReady;
  }

  get isReady(): boolean {
    return this.needs.every(({ result }) => result !== undefined);
  }

  get isDue(): boolean {
    return this.outcome === undefined && this.startedBy === undefined && !this.isCancelled && !this.mayHaveStarted;
  }

  whenReady(work: () => void): void {
    const pending = this.needs.find(({ result }) => result === undefined);
    if (pending === undefined) work();
    else pending.waiters.push(() => this.whenReady(work));
  }
}

export class Actor {
  /** In the order in which they were made. */
  readonly invocations: Invocation[] = [];
  /** The node of each process. */
  readonly places: Node[] = [];
  /** The number of processes and jobs that have ended, each of which may use a restart. */
  losses = 0;
  /** The host on its own node. */
  host: ActorHost | undefined;
  /** It has been disposed of, has used up its restarts, or has lost its own node's server. */
  isOver = false;
  hasEnded = false;
  #isConstructed = false;
  /** A lost node may have used restarts that the owner does not know of. */
  #hasLostJob = false;
  /** The invocations of `setup.calls`. */
  readonly #own = new Map<number, Invocation>();
  #madeCount = 0;

  constructor(
    readonly name: string,
    readonly setup: ActorSetup,
    readonly home: Node,
  ) {}

  /** Schedules what the creator does. Times count from `zero`. */
  run(zero: number): void {
    const { setup, home } = this;
    const { cluster } = home;
    const { clock } = cluster;
    const { restarts, concurrency, client } = setup;
    const create = (server: Server) => {
      if (this.isOver || !home.clients.has(client)) return this.onEnd();
      const plan = { restarts, concurrency, detached: false, usedRestarts: 0, isRestart: false };
      this.host = new ActorHost(server, this, plan);
      this.host.start();
    };
    clock.at(zero + setup.at, () => cluster.whenServing(home, create));
    for (const { at } of setup.calls) clock.at(zero + at, () => this.#makeNext());
    for (const at of setup.crashesAt)
      clock.at(zero + at, () => {
        for (const { server } of cluster.nodes)
          for (const host of server.actors) if (host.actor === this) server.after(0, () => host.process?.crash());
      });
    const poll = () => {
      if (home.isOff || this.host?.server.isAlive === false) this.onEnd();
      else if (clock.now >= zero + setup.until && (setup.isCutShort || this.#isDone)) this.dispose();
      else if (this.losses > MAX_LOSSES || this.#isDeadlocked()) this.dispose();
      if (!this.hasEnded) clock.after(POLL_MS, poll);
    };
    clock.at(zero + setup.at + POLL_MS, poll);
  }

  /** The requests of a caller reach the owner in order. How they travel between nodes is not simulated. */
  invoke(setup: MethodSetup, caller: string, needs: readonly Future[] = []): Invocation {
    const invocation = new Invocation(`${this.name}.call${this.invocations.length}`, setup, caller, needs);
    this.invocations.push(invocation);
    if (this.hasEnded) this.#settle(invocation, "gone");
    else if (this.#isConstructed) this.#pass(invocation);
    return invocation;
  }

  dispose(): void {
    this.host?.server.after(0, () => this.host!.end());
    this.isOver = true;
  }

  /** Nobody has a proxy before this. */
  onConstructed(): void {
    if (!this.#isConstructed) for (const invocation of this.invocations) this.#pass(invocation);
    this.#isConstructed = true;
  }

  /** Returns what goes wrong in the constructor. */
  onSpawn({ server: { node }, placement }: ActorHost): "throws" | "crashes" | undefined {
    const { restarts, fates, program } = this.setup;
    const count = this.places.push(node);
    node.server.log(() => `constructs ${this.name}`);
    node.cluster.seen.add(count > 1 && this.places.at(-2) !== node ? "actor moved" : "actor started");
    const isPlaced = program === undefined ? node === this.home : placement?.job.state === "hosting";
    check(isPlaced, () => `misplaced: ${this.name} has no job on ${node.id}`);
    check(count <= 1 + restarts || this.#hasLostJob, () => `started again: ${this.name}, without a restart`);
    const { breakage } = node.setup;
    return breakage === "throws" || breakage === "crashes" ? breakage : fates[count - 1];
  }

  onStart(invocation: Invocation, host: ActorHost): void {
    const { name, caller, outcome } = invocation;
    host.server.log(() => `runs ${name}`);
    check(invocation.startedBy === undefined, () => `started again: ${name}`);
    check(invocation.isReady, () => `out of order: ${name} takes a place while it waits for an argument`);
    check(outcome === undefined || invocation.mayHaveStarted || this.hasEnded, () => `started after its end: ${name}`);
    invocation.startedBy = host;
    const earlier = this.invocations.slice(0, this.invocations.indexOf(invocation));
    // A call that waits for an argument counts toward its caller's concurrency.
    const overtaken = earlier.filter(other => other.caller === caller && other.isDue);
    const isInOrder = overtaken.length < this.setup.concurrency && overtaken.every(({ hadToWait }) => hadToWait);
    check(isInOrder, () => `out of order: ${name} overtakes ${overtaken.map(({ name }) => name)}`);
  }

  /** The owner's job has ended. With `isLost`, the node that had it has not reported that. */
  onJobEnd({ task, job }: ServerCall, isLost: boolean): void {
    this.losses++;
    this.#hasLostJob ||= isLost;
    if (job.state !== "done") for (const invocation of task.commanded) invocation.mayHaveStarted = true;
  }

  /** The owner will not restart it. */
  onGivenUp({ isStarting }: ActorHost): void {
    const isJustified = isStarting || this.losses > this.setup.restarts;
    check(isJustified, () => `innocent actor failed: ${this.name} after ${this.losses} losses`);
    this.isOver = true;
  }

  onEnd(): void {
    this.isOver = this.hasEnded = true;
    for (const invocation of this.invocations) if (invocation.outcome === undefined) this.#settle(invocation, "gone");
  }

  /** The calls that could start now, and where. */
  *dueCalls(): Generator<string> {
    const { placement } = this.host ?? {};
    const hosts = placement?.runner?.server.actors.values() ?? Iterator.from([]);
    const host =
      placement?.job.node === undefined ? this.host : hosts.find(({ guest }) => guest?.task === placement.task);
    if (this.isOver || !host?.process?.hasRoom || host.isPaused || host.isStopping) return;
    const callers = new Map(host.process.runs.map(({ caller }) => [caller, 0]));
    for (const { caller } of host.process.runs) callers.set(caller, callers.get(caller)! + 1);
    for (const { name, caller, isDue, isReady } of this.invocations) {
      const ahead = callers.get(caller) ?? 0;
      if (isDue && isReady && ahead < this.setup.concurrency) yield `${name} on ${host.server.node.id}`;
      if (isDue) callers.set(caller, ahead + 1);
    }
  }

  get #isDone(): boolean {
    const { topLevel } = this.home.cluster;
    const isCalling = ({ program, hasClient, ended }: (typeof topLevel)[number]) =>
      hasClient && ended.result === undefined && program.steps.some(step => step.type === "call");
    const hasCalls = this.#madeCount < this.setup.calls.length || this.invocations.some(({ outcome }) => !outcome);
    return !hasCalls && !topLevel.some(isCalling);
  }

  #isDeadlocked(): boolean {
    // Such a client outwaits a missing node.
    if (this.setup.until > PARKED_TASK_TIMEOUT_MS) return false;
    const { cluster } = this.home;
    let changedAt = cluster.calmAt;
    for (const { submittedAt, runs, endedAt } of cluster.tasks.values())
      for (const at of [submittedAt, runs.at(-1)?.at ?? 0, endedAt])
        if (at < Infinity && at > changedAt) changedAt = at;
    return !this.isOver && cluster.clock.now - changedAt > DEADLOCK_MS && checkStarvation(cluster);
  }

  #makeNext(): void {
    this.home.cluster.progress.check();
    const index = this.#madeCount++;
    const setup = this.setup.calls[index]!;
    const { topLevel } = this.home.cluster;
    const tasks = setup.tasks.map(index => topLevel[index]!).filter(({ submittedAt }) => submittedAt < Infinity);
    const needs = [...tasks.map(({ ended }) => ended), ...setup.calls.map(index => this.#own.get(index)!)];
    this.#own.set(index, this.invoke(setup, `client ${setup.caller}`, needs));
  }

  #pass(invocation: Invocation): void {
    const host = this.host!;
    const { cancelMs } = invocation.setup;
    host.server.after(0, () => {
      if (invocation.outcome !== undefined) return;
      if (host.isStopping) return this.#settle(invocation, "gone");
      const call = host.call(invocation, outcome => this.#settle(invocation, outcome!));
      if (cancelMs === undefined) return;
      host.server.after(cancelMs, () => {
        invocation.isCancelled = true;
        host.cancel(call);
      });
    });
  }

  #settle(invocation: Invocation, outcome: Outcome): void {
    const { name, startedBy, mayHaveStarted, isCancelled, setup } = invocation;
    const { seen } = this.home.cluster;
    this.host?.server.log(() => `ends ${name}: ${outcome}`);
    check(invocation.outcome === undefined, () => `ended again: ${name}`);
    if (outcome === "value") check(startedBy !== undefined && !setup.crashes, () => `wrong result: ${name}`);
    const mayFail = isCancelled || (outcome === "gone" && (mayHaveStarted || this.isOver));
    check(outcome === "value" || mayFail, () => `innocent call failed: ${name} (${outcome})`);
    seen.add(`call ${outcome}`);
    invocation.outcome = outcome;
    complete(invocation);
  }
}
