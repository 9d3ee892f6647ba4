/** The host of the task queue's state machine. Follows task-queue.ts and guests.ts in src/cluster/tasks. */

import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { dialogIdFor } from "../../../src/cluster/tasks/state-machine/dialogs.ts";
import type { Batch, Effect, Event, Guest, GuestClient } from "../../../src/cluster/tasks/state-machine/events.ts";
import { handle } from "../../../src/cluster/tasks/state-machine/machine.ts";
import { isAnnouncedOnYield } from "../../../src/cluster/tasks/state-machine/runner.ts";
import { State } from "../../../src/cluster/tasks/state-machine/state.ts";
import { MIN_DIALOG_LOSS_MS, MIN_RENEWAL_INTERVAL_MS } from "../../../src/cluster/timeouts.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import { isFinal, type Job } from "../../../src/tasks/state-machine/job.ts";
import type { Timer } from "../../tasks/simulator/clock.ts";
import { check, type Result } from "../../tasks/simulator/pool.ts";
import { ActorHost, type Command, type Report } from "./actor-host.ts";
import type { ServerCall } from "./call.ts";
import type { Node } from "./node.ts";
import { OUTDATED_MESSAGES, outdatedEvents } from "./outdated.ts";
import { checkBid, checkGrant, checkRelease, checkTakenBack } from "./placement.ts";
import { Streams } from "./redis.ts";
import { NODE_TIMEOUT_MS, STALL_MS } from "./scenario.ts";
import type { Server } from "./server.ts";
import type { Task } from "./task.ts";
import { describe } from "./trace.ts";
import { validate } from "./validate.ts";

const TIMEOUTS = {
  orderMs: DEFAULT_TIMEOUTS.taskOrderMs,
  silentMs: DEFAULT_TIMEOUTS.fetchSilenceMs,
  lostMs: MIN_DIALOG_LOSS_MS,
  settleMs: NODE_TIMEOUT_MS,
};

export class Queue {
  readonly state: State;
  readonly streams: Streams;
  /** The scheduler's number for each client of another node. */
  readonly clients = new Map<GuestClient, number>();
  readonly guests = new Map<Guest, ServerCall>();
  readonly #server: Server;
  readonly #line: ServerCall[] = [];
  /** The jobs that the current event has taken out of a group, other than by granting them. */
  readonly #takenBack: Job[] = [];
  #effects: Effect[] | undefined;
  #tick: Timer | undefined;
  #isDispatchDue = false;
  #hasChanged = false;
  #validations = 0;
  /** What the server has found out about its secret or its address. */
  problem: string | undefined;

  constructor(server: Server) {
    this.#server = server;
    const { scaleUpMs } = server.cluster.scenario;
    this.state = new State({ node: server.node.id, epoch: server.epoch, scaleUpMs, ...TIMEOUTS }, server.state);
    this.streams = new Streams(server);
    const { seen } = server.cluster;
    const transition = this.state.transition.bind(this.state);
    this.state.transition = (task, to, ...rest) => {
      seen.add(`task ${task.state} ${to}`);
      if (task.job.state === "away" && to !== "locating" && ["new", "locating"].includes(task.state))
        checkRelease(server, server.callOf(task.job));
      if (task.state === "offered" && to === "gone") this.#takenBack.push(task.job);
      transition(task, to, ...rest);
      if (to === "granted") this.#onGrant(server.callOf(task.job));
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
    if (!this.#hasChanged) return;
    if (++this.#validations % 8 === 0) this.#checkOutdated();
    validate(this.state);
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
    for (const [guest, { task }] of this.guests) {
      if (!task.needs.includes(need)) continue;
      task.interruptedAt = this.#server.now;
      this.emit({ type: "rejected", guest, reason: "lost", detail: need.name });
    }
  }

  /** How much longer a task may have to wait for an earlier one of its client to be located, or to arrive. */
  heldMsOf(call: ServerCall): number {
    const index = this.#line.indexOf(call);
    const { now } = this.#server;
    const holdsUp = ({ guest, job, readyAt }: ServerCall) =>
      readyAt === Infinity &&
      guest?.client === call.guest?.client &&
      (guest === undefined ? job.owner === call.job.owner && job.state === "away" : this.guests.has(guest));
    const last = index > 0 ? this.#line.findLast((other, at) => at < index && holdsUp(other)) : undefined;
    return last === undefined ? 0 : last.queuedAt + TIMEOUTS.orderMs - now;
  }

  /** Call it when the task queue gets an own task or a guest. */
  lineUp(call: ServerCall): void {
    call.queuedAt = this.#server.now;
    this.#line.push(call);
  }

  /** The function of a guest starts. */
  onGuestStart(call: ServerCall): void {
    const { guest, task, program } = call;
    if ((call.isSpent || !program.isStream) && isAnnouncedOnYield(guest!.grant))
      this.emit({ type: "yielded", guest: guest! });
    for (let line = 0; line < program.prints; line++) {
      const printed = `${task.name} ${task.runs.length} ${line}`;
      task.unprinted.add(printed);
      this.emit({ type: "printed", client: guest!.client, lines: { printed, isError: false } });
    }
  }

  #checkDispatch(): void {
    const server = this.#server;
    for (const call of this.guests.values())
      call.hasWaited ||= call.job !== undefined && call.job.state !== "fetching" && call.job.state !== "waiting";
    if (this.#takenBack.length > 0) checkTakenBack(server, this.#takenBack);
    for (const { bids } of this.state.bidding)
      for (const { open, room, since } of bids) if (since === server.now) checkBid(server, open, room);
  }

  #checkOutdated(): void {
    const { state } = this;
    const call = this.#line[(this.#validations >> 3) % this.#line.length];
    const sizeOf = () => state.dialogs.values().reduce((sum, { outbox }) => sum + 1 + outbox.length, state.tasks.size);
    const size = sizeOf();
    for (const event of call === undefined ? [] : outdatedEvents(state, call)) {
      const isIgnored = handle(state, event, this.#server.now).length === 0 && sizeOf() === size;
      check(isIgnored, () => `not ignored: "${event.type}" for ${call!.task.name}`);
    }
  }

  #onGrant(call: ServerCall): void {
    const { cluster, now } = this.#server;
    call.runner = cluster.nodeOf(call.job.node!);
    call.task.grantedAt = now;
    call.task.grants++;
    checkGrant(this.#server, call);
  }

  #handle(original: Event): void {
    const server = this.#server;
    const { plant, seen } = server.cluster;
    if (!server.isAlive || server.node.setup.defect === "noWorkers") return;
    const event = plant.event?.(original, server) ?? original;
    server.log(() => describe(event));
    this.#takenBack.length = 0;
    const effects = handle(this.state, event, server.now);
    if (event.type === "dispatch") this.#checkDispatch();
    // Most ticks and dispatches only ask for the next tick.
    this.#hasChanged ||=
      (event.type !== "tick" && event.type !== "dispatch") || effects.some(({ type }) => type !== "setTick");
    if (event.type === "received")
      for (const message of event.batch.messages)
        if (!OUTDATED_MESSAGES.includes(message))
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
    cluster.traffic.add(effect, server);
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
      const { stream } = effect;
      this.streams.read(stream, offers => this.emit({ type: "offers", stream, offers }));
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
      const { task, runner, streamsOn } = server.callOf(job);
      task.checkLostAttempt(runner!, failure);
      for (const command of (effect.unsent ?? []) as Command[]) {
        if (!("call" in command)) continue;
        task.commanded.splice(task.commanded.indexOf(command.invocation), 1);
        server.callOf(job).host!.state.markUnsent(command.call);
      }
      server.emit({ type: "lost", job, isSpent: streamsOn !== undefined, failure });
      if (job.state === "away") this.emit({ type: "submit", job, node: server.node.id });
    } else if (effect.type === "disconnect") {
      this.#disconnect(effect.client);
    } else if (effect.type === "prepare") {
      this.#prepare(effect.guest);
    } else if (effect.type === "start") {
      this.#start(effect.guest);
    } else if (effect.type === "discard") {
      this.#discard(effect.guest, effect.hasStarted);
    } else if (effect.type === "print") {
      const { printed } = effect.lines;
      check(cluster.tasks.get(printed.split(" ")[0]!)!.unprinted.delete(printed), () => `printed again: ${printed}`);
    } else if (effect.type === "streaming") {
      const call = server.callOf(effect.job);
      check(call.program.isStream, () => `not a generator: ${call.task.name}`);
      call.streamsOn = cluster.nodeOf(effect.node);
      call.task.isRead = call.task.hasYielded;
    } else if (effect.type === "command") {
      this.guests.get(effect.guest)?.host?.perform(effect.body as Command);
    } else if (effect.type === "report") {
      server.callOf(effect.job).host!.onReport(effect.body as Report);
    } else if (effect.type === "leave") {
      check(this.state.isDraining, () => `needlessly moved: an actor on ${server.node.id}`);
      this.guests.get(effect.guest)?.host?.leave();
    } else if (effect.type === "announced") {
      this.#announce(effect.guest);
    }
  }

  #disconnect(client: GuestClient): void {
    const { cluster, now } = this.#server;
    const hasGone = now < cluster.calmAt || cluster.nodeOf(client.owner).server.exited.has(client.number);
    const isInUse = this.guests.keys().some(guest => guest.client === client);
    check(hasGone && !isInUse, () => `disconnected early: client ${client.number} of ${client.owner}`);
    const owner = this.clients.get(client);
    if (this.clients.delete(client)) this.#server.disconnect(owner!);
  }

  // Only the results of an attempt that has not started, or has failed, may still be read from its owner.
  #discard(guest: Guest, hasStarted: boolean): void {
    const call = this.guests.get(guest);
    if (call === undefined) return;
    const { job } = call;
    const hasFailed = job?.state === "delayed" && job.retriesLeft < job.call.options.retries;
    const isRight = hasStarted ? !hasFailed && (call.wasOnWorker || isFinal(job.state)) : hasFailed || !call.hasStarted;
    check(isRight, () => `wrongly discarded: ${call.task.name}`);
    call.discard();
    this.guests.delete(guest);
  }

  // Until it is on a worker, a generator may still move to another node.
  #announce(guest: Guest): void {
    const call = this.guests.get(guest)!;
    const isDue = call.program.isStream && call.streamsOn === undefined && call.wasOnWorker;
    check(
      isDue && (call.isSpent || call.task.program.options.retries === 0),
      () => `wrongly announced: ${call.task.name}`,
    );
    call.streamsOn = this.#server.node;
  }

  #send(to: Node, batch: Batch): void {
    const { id } = this.#server.node;
    const answer = ({ queue }: Server) => {
      if (to.setup.defect === "noWorkers") return undefined;
      const messages = batch.sequence % 8 === 2 ? [...OUTDATED_MESSAGES, ...batch.messages] : batch.messages;
      queue.emit({ type: "received", node: id, batch: { ...batch, messages } });
      return dialogIdFor(queue.state, id);
    };
    to.cluster.network.request(this.#server, to, answer, reply => {
      if (reply === undefined) to.cluster.traffic.onFailed(batch);
      this.emit({ type: "sent", node: to.id, batch, reply });
    });
  }

  #collect(job: Job, from: Node, result: Result | undefined): void {
    const server = this.#server;
    const { task } = server.callOf(job);
    check(!isFinal(job.state) || task.isLeftRunning, () => `not running: ${task.name} on ${from.id}`);
    if (result !== undefined) server.put(task, result);
    else server.node.entryOf(task).at = from;
    server.results.fetch(task);
  }

  #prepare(guest: Guest): void {
    const server = this.#server;
    const task = server.cluster.tasks.get((guest.grant.call as TaskCall).task)!;
    const { node, now } = server;
    const { module, stalls } = task.program;
    const version = task.lacksCode ? task.version : task.home.versionOf(module);
    const hasModule = version === node.versionOf(module);
    if (!hasModule && (!node.setup.allowsCode || task.lacksCode)) {
      this.emit({ type: "rejected", guest, reason: "refused", detail: "it lacks this version of the code" });
      return;
    }
    const call = server.callFor(task, guest);
    call.version = version;
    this.lineUp(call);
    this.guests.set(guest, call);
    node.maxGuests = Math.max(node.maxGuests, this.guests.size);
    const prepared = () => {
      call.readyAt = server.now;
      this.emit({ type: "prepared", guest });
    };
    // A bundle or a long argument list has to be fetched, and any list needs space.
    const isLate = !hasModule || (server.cluster.scenario.hasJitter && server.random(4) === 0);
    const ms = stalls === "arriving" ? STALL_MS : isLate ? server.random(20) : 0;
    // An earlier attempt may have finished here.
    if (call.result !== undefined) this.#finish(guest, false);
    else if (ms === 0 && now >= node.fullUntil) prepared();
    else server.at(Math.max(now + ms, node.fullUntil), prepared);
  }

  #start(guest: Guest): void {
    const server = this.#server;
    const call = this.guests.get(guest);
    if (call === undefined) return;
    const owner = this.clients.getOrInsertComputed(guest.client, () => ++server.lastClient);
    checkRelease(server, call);
    const { options, near: _, lacksCode: __, ...sent } = guest.grant.call as TaskCall;
    const file = call.version === server.node.versionOf(sent.module) ? undefined : `version ${call.version}`;
    const { priority, usedRetries = 0 } = guest.grant;
    const retries = options.retries - usedRetries;
    const actor = sent.actor && { actor: ActorHost.jobFor(server, call, sent.actor.plan) };
    server.add(call, { ...sent, ...actor, file, isGuest: true, options: { ...options, priority, retries } }, owner);
    this.emit({ type: "scheduled", guest, job: call.job });
  }

  #finish(guest: Guest, hasFailed: boolean): void {
    const { result, program } = this.guests.get(guest)!;
    this.guests.delete(guest);
    const isSmall = result === "failure" || program.bytes === 0;
    this.emit({ type: "finished", guest, hasFailed, results: isSmall ? result : undefined });
  }
}
