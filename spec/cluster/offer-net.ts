/** The state machines of a few nodes. The test plays Redis, the network and the hosts, so nothing depends on timing. */

import { dialogIdFor } from "../../src/cluster/tasks/state-machine/dialogs.ts";
import type { Batch, Effect, Event, Guest, Member, Offer } from "../../src/cluster/tasks/state-machine/events.ts";
import { handle } from "../../src/cluster/tasks/state-machine/machine.ts";
import { State } from "../../src/cluster/tasks/state-machine/state.ts";
import type { JobOptions } from "../../src/tasks/protocol/messages.ts";
import type { Cause, Event as SchedulerEvent } from "../../src/tasks/state-machine/events.ts";
import { Job } from "../../src/tasks/state-machine/job.ts";
import { handle as schedule } from "../../src/tasks/state-machine/machine.ts";
import { State as Scheduler } from "../../src/tasks/state-machine/state.ts";
import { validate } from "./simulator/validate.ts";

export const LIMITS = { orderMs: 1000, silentMs: 5000, lostMs: 30_000, settleMs: 3000 };

/** A queue and its scheduler. Workers are ready at once, and their tasks run until the test finishes them. */
export class Node {
  readonly scheduler: Scheduler;
  readonly state: State;
  /** The guests in the order of their start. */
  readonly started: Guest[] = [];
  readonly causes = new Map<Job, Cause | undefined>();
  readonly seen: string[] = [];
  prepare = (guest: Guest) => this.emit({ type: "prepared", guest });
  #lastNumber = 0;

  constructor(
    readonly net: Net,
    readonly id: string,
    slots: number,
    resources: Record<string, number>,
  ) {
    const limits = { idleMs: 1e9, maxTasksPerWorker: 1e9, maxMemory: 1e9, importMs: 1e9 };
    this.scheduler = new Scheduler({
      slots,
      minWorkers: slots,
      resources,
      isInline: false,
      isNode: true,
      random: () => 0,
      ...limits,
    });
    this.state = new State({ node: id, epoch: id, ...LIMITS }, this.scheduler);
    this.schedule({ type: "dispatch" });
  }

  get member(): Member {
    const { slots: workers, resources } = this.scheduler.config;
    return { id: this.id, name: this.id, epoch: this.id, isActive: true, workers, resources };
  }

  /** The jobs that are on its workers. */
  get running(): Job[] {
    return [...this.scheduler.jobs.values().filter(job => job.worker !== 0)];
  }

  /** Submits a job to the queue if it has a `node`, and otherwise to the scheduler. */
  submit(node: string | undefined, options: Partial<JobOptions> = {}, module = "module.ts", sizes?: number[]): Job {
    const call = { module, task: "task", options: { idempotent: false, retries: 0, ...options }, sizes, needs: sizes };
    const job = new Job(++this.#lastNumber, call as never, 7);
    this.schedule({ type: "submit", job, isAway: node !== undefined });
    if (node !== undefined) this.emit({ type: "submit", job, node });
    return job;
  }

  finish(guest: Guest, hasFailed = false): void {
    const worker = this.scheduler.workers.get(guest.job!.worker)!;
    this.schedule({ type: "finished", worker, job: guest.job!, outcome: "done" });
    this.emit({ type: "finished", guest, hasFailed, results: [] });
  }

  /** Ends the attempt of a job on one of its workers. With `fails`, the job is retried if it has retries left. */
  end(job: Job, fails = false): void {
    const outcome = !fails ? "done" : job.hasRetriesLeft ? "retry" : "failed";
    this.schedule({ type: "finished", worker: this.scheduler.workers.get(job.worker)!, job, outcome });
    const guest = this.started.find(guest => guest.job === job);
    if (guest && outcome !== "retry") this.emit({ type: "finished", guest, hasFailed: fails, results: [] });
  }

  schedule(event: SchedulerEvent): void {
    for (const effect of schedule(this.scheduler, event, this.net.now)) {
      if (effect.type === "spawn") this.schedule({ type: "ready", worker: effect.worker });
      if (effect.type === "withdraw") this.emit({ type: "cancel", job: effect.job });
      if (effect.type === "retry") this.emit(effect);
      if (effect.type === "settle") this.causes.set(effect.job, effect.cause);
    }
  }

  emit(event: Event): void {
    for (const effect of handle(this.state, event, this.net.now)) this.#perform(effect);
  }

  #perform(effect: Effect): void {
    const { streams, requests } = this.net;
    this.seen.push(effect.type === "schedule" ? effect.event.type : effect.type);
    if (effect.type === "schedule") this.schedule(effect.event);
    if (effect.type === "post") streams.set(effect.offer, effect.stream);
    if (effect.type === "retract") streams.delete(effect.offer);
    if (effect.type === "send") requests.push({ from: this, to: effect.node, batch: effect.batch });
    if (effect.type === "list") this.emit({ ...effect, type: "listed" });
    if (effect.type === "prepare") this.prepare(effect.guest);
    if (effect.type === "lose") this.schedule({ ...effect, type: "lost", isSpent: false });
    if (effect.type !== "start") return;
    const { call, usedRetries = 0 } = effect.guest.grant;
    const options = { ...call.options, retries: call.options.retries - usedRetries };
    const job = new Job(++this.#lastNumber, { ...call, options, isGuest: true } as never, 1);
    this.started.push(effect.guest);
    this.schedule({ type: "submit", job, isAway: false });
    this.emit({ type: "scheduled", guest: effect.guest, job });
  }
}

export interface Setup {
  readonly slots: number;
  readonly resources?: Record<string, number>;
}

export class Net {
  now = 0;
  isValidated = true;
  readonly streams = new Map<Offer, string>();
  readonly requests: { from: Node; to: string; batch: Batch }[] = [];
  readonly nodes: Node[] = [];
  readonly home: Node;
  readonly other: Node;
  /** Whether the request, or only its reply, gets lost. */
  loses: (batch: Batch) => "request" | "reply" | undefined = () => undefined;

  constructor(slots = 2, home: Setup = { slots: 1 }, other: Setup = { slots, resources: { gpu: slots } }) {
    this.home = this.join("home", home);
    this.other = this.join("other", other);
  }

  join(id: string, { slots, resources = {} }: Setup): Node {
    const node = new Node(this, id, slots, resources);
    for (const peer of this.nodes) {
      peer.emit({ type: "member", member: node.member });
      node.emit({ type: "member", member: peer.member });
    }
    this.nodes.push(node);
    return node;
  }

  /** Loses the first batch with a message of this type. */
  loseOnce(type: string, what: "request" | "reply"): void {
    this.loses = ({ messages }) => {
      if (!messages.some(message => message.type === type)) return undefined;
      this.loses = () => undefined;
      return what;
    };
  }

  run(ms = 150, stepMs = 5): void {
    for (const end = this.now + ms; this.now < end; this.now += stepMs) {
      for (const node of this.nodes) this.#step(node);
      for (const { from, to, batch } of this.requests.splice(0)) {
        const [receiver, loss] = [this.nodes.find(({ id }) => id === to)!, this.loses(batch)];
        if (loss !== "request") receiver.emit({ type: "received", node: from.id, batch });
        from.emit({ type: "sent", node: to, batch, reply: loss ? undefined : dialogIdFor(receiver.state, from.id) });
      }
    }
  }

  #step(node: Node): void {
    for (const [offer, stream] of this.streams)
      if (node.state.reading.has(stream) && this.streams.delete(offer))
        node.emit({ type: "offers", stream, offers: [offer] });
    if (node.state.tickAt <= this.now) node.emit({ type: "tick" });
    for (const job of node.scheduler.delayedCount > 0 ? node.scheduler.jobs.values() : [])
      if (job.state === "delayed" && job.timerAt! <= this.now) node.schedule({ type: "timer", job });
    node.schedule({ type: "dispatch" });
    node.emit({ type: "dispatch" });
    if (this.isValidated) validate(node.state);
  }
}
