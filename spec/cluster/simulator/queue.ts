/** The host of the task queue's state machine. Follows task-queue.ts and guests.ts in src/cluster/tasks. */

import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import type { Batch, Effect, Event, Guest, GuestClient } from "../../../src/cluster/tasks/core/events.ts";
import { handle } from "../../../src/cluster/tasks/core/machine.ts";
import { sessionIdFor } from "../../../src/cluster/tasks/core/sessions.ts";
import { State } from "../../../src/cluster/tasks/core/state.ts";
import { validate } from "../../../src/cluster/tasks/core/validate.ts";
import { MIN_RENEWAL_INTERVAL_MS, MIN_SESSION_LOSS_MS } from "../../../src/cluster/timeouts.ts";
import type { Job } from "../../../src/tasks/core/job.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import type { Timer } from "../../tasks/simulator/clock.ts";
import type { Result } from "../../tasks/simulator/pool.ts";
import type { ServerCall } from "./call.ts";
import type { Node } from "./node.ts";
import { Streams } from "./redis.ts";
import { NODE_TIMEOUT_MS } from "./scenario.ts";
import type { Server } from "./server.ts";
import type { Task } from "./task.ts";
import { describe } from "./trace.ts";

const TIMEOUTS = {
  orderMs: DEFAULT_TIMEOUTS.taskOrderMs,
  silentMs: DEFAULT_TIMEOUTS.fetchSilenceMs,
  lostMs: MIN_SESSION_LOSS_MS,
  settleMs: NODE_TIMEOUT_MS,
};

export class Queue {
  readonly state: State;
  readonly streams: Streams;
  /** The scheduler's number for each client of another node. */
  readonly clients = new Map<GuestClient, number>();
  readonly guests = new Map<Guest, ServerCall>();
  readonly #server: Server;
  #effects: Effect[] | undefined;
  #tick: Timer | undefined;
  #isDispatchDue = false;
  #hasChanged = false;
  /** What the server has found out about its secret or its address. */
  problem: string | undefined;

  constructor(server: Server) {
    this.#server = server;
    this.state = new State({ node: server.node.id, epoch: server.epoch, ...TIMEOUTS }, server.state);
    this.streams = new Streams(server);
    const { seen } = server.cluster;
    const transition = this.state.transition.bind(this.state);
    this.state.transition = (task, to, ...rest) => {
      seen.add(`task ${task.state} ${to}`);
      transition(task, to, ...rest);
    };
  }

  emit(event: Event): void {
    this.dispatchSoon();
    this.#handle(event);
  }

  dispatchSoon(): void {
    if (this.#isDispatchDue) return;
    this.#isDispatchDue = true;
    this.#server.after(0.01, () => {
      this.#isDispatchDue = false;
      this.#handle({ type: "dispatch" });
    });
  }

  /** Call it when all effects of both state machines have been performed. */
  validate(): void {
    if (this.#hasChanged) validate(this.state);
    this.#hasChanged = false;
  }

  update(): void {
    const { isUp } = this.streams;
    const problem = this.problem ?? (this.#server.node.lacksAcl ? "the ACL lacks commands" : undefined);
    if (isUp !== this.state.isUp || problem !== this.state.problem) this.emit({ type: "health", isUp, problem });
    this.#server.announce();
  }

  onGuestEnd(call: ServerCall): void {
    const { guest, job } = call;
    if (!this.guests.has(guest!)) return;
    if (job.hasLeftResults) this.emit({ type: "rejected", guest: guest!, reason: "interrupted", detail: "" });
    else this.#finish(guest!, job.state !== "done");
  }

  onFetchError(need: Task): void {
    for (const [guest, { task }] of this.guests)
      if (task.needs.includes(need)) this.emit({ type: "rejected", guest, reason: "lost", detail: need.name });
  }

  #handle(original: Event): void {
    const server = this.#server;
    const { plant, seen } = server.cluster;
    if (!server.isAlive || server.node.setup.defect === "noWorkers") return;
    const event = plant.event?.(original, server) ?? original;
    server.log(() => describe(event));
    const effects = handle(this.state, event, server.now);
    // Most ticks and dispatches only ask for the next tick.
    this.#hasChanged ||=
      (event.type !== "tick" && event.type !== "dispatch") || effects.some(({ type }) => type !== "setTick");
    if (event.type === "received")
      for (const message of event.batch.messages)
        seen.add(`message ${"reason" in message ? message.reason : message.type}`);
    if (this.#effects !== undefined) {
      this.#effects.push(...effects);
      return;
    }
    this.#effects = effects;
    for (const effect of effects) if (!plant.effect?.(effect, server)) this.#perform(effect);
    this.#effects = undefined;
  }

  #perform(effect: Effect): void {
    const server = this.#server;
    const { cluster } = server;
    server.log(() => describe(effect, "  "));
    if (effect.type === "schedule") {
      server.emit(effect.event);
    } else if (effect.type === "recall") {
      server.emit(effect);
      this.emit({ type: "recalled" });
    } else if (effect.type === "setTick") {
      if (this.#tick !== undefined) this.#tick.work = undefined;
      this.#tick = server.after(Math.max(1, effect.ms), () => this.emit({ type: "tick" }));
    } else if (effect.type === "post" || effect.type === "retract") {
      cluster.seen.add(`stream ${effect.stream.split(":")[0]}`);
      this.streams[effect.type](effect.stream, effect.offer);
    } else if (effect.type === "read") {
      this.streams.read(effect.stream, offers => this.emit({ type: "offers", stream: effect.stream, offers }));
    } else if (effect.type === "list") {
      server.after(MIN_RENEWAL_INTERVAL_MS, () => {
        server.refresh();
        this.emit({ ...effect, type: "listed" });
      });
    } else if (effect.type === "send") {
      this.#send(cluster.nodeOf(effect.node), effect.batch);
    } else if (effect.type === "collect") {
      this.#collect(effect.job, cluster.nodeOf(effect.node), effect.results as Result | undefined);
    } else if (effect.type === "lose") {
      const { job, failure } = effect;
      const { timeoutMs = Infinity } = job.call.options;
      if (failure.kind === "cancelled" && server.now >= cluster.troubledAt + timeoutMs)
        server.callOf(job).task.interruptions++;
      server.emit({ type: "lost", job, isSpent: false, failure });
      if (job.state === "away") this.emit({ type: "submit", job, node: server.node.id });
    } else if (effect.type === "disconnect") {
      const owner = this.clients.get(effect.client);
      if (this.clients.delete(effect.client)) server.disconnect(owner!);
    } else if (effect.type === "prepare") {
      this.#prepare(effect.guest);
    } else if (effect.type === "start") {
      this.#start(effect.guest);
    } else if (effect.type === "discard") {
      this.guests.get(effect.guest)?.discard();
      this.guests.delete(effect.guest);
    }
  }

  #send(to: Node, batch: Batch): void {
    const { id } = this.#server.node;
    const answer = ({ queue }: Server) => {
      if (to.setup.defect === "noWorkers") return undefined;
      queue.emit({ type: "received", node: id, batch });
      return sessionIdFor(queue.state, id);
    };
    to.cluster.network.request(this.#server, to, answer, reply =>
      this.emit({ type: "sent", node: to.id, batch, reply }),
    );
  }

  #collect(job: Job, from: Node, result: Result | undefined): void {
    const server = this.#server;
    const { task } = server.callOf(job);
    if (result !== undefined) server.put(task, result);
    else server.node.entryOf(task).at = from;
    server.results.fetch(task);
  }

  #prepare(guest: Guest): void {
    const server = this.#server;
    const task = server.cluster.tasks.get((guest.grant.call as TaskCall).task)!;
    if (server.node.setup.defect === "lacksModule" && task.program.module === "b") {
      this.emit({ type: "rejected", guest, reason: "refused", detail: "it lacks the module" });
      return;
    }
    const call = server.callFor(task, guest);
    this.guests.set(guest, call);
    const prepared = () => this.emit({ type: "prepared", guest });
    // An earlier attempt may have finished here. Otherwise a long argument list may have to be fetched.
    if (call.result !== undefined) this.#finish(guest, false);
    else if (server.random(4) > 0) prepared();
    else server.after(server.random(20), prepared);
  }

  #start(guest: Guest): void {
    const server = this.#server;
    const call = this.guests.get(guest);
    if (call === undefined) return;
    const owner = this.clients.getOrInsertComputed(guest.client, () => ++server.lastClient);
    const { options, near: _, ...sent } = guest.grant.call as TaskCall;
    const { priority, usedRetries = 0 } = guest.grant;
    const retries = options.retries - usedRetries;
    server.add(call, { ...sent, isGuest: true, options: { ...options, priority, retries } }, owner);
    this.emit({ type: "scheduled", guest, job: call.job });
  }

  #finish(guest: Guest, hasFailed: boolean): void {
    const { result, program } = this.guests.get(guest)!;
    this.guests.delete(guest);
    const isSmall = result === "failure" || program.bytes === 0;
    this.emit({ type: "finished", guest, hasFailed, results: isSmall ? result : undefined });
  }
}
