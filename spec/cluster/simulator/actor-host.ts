/** The host of an `ActorState`. Follows actor-host.ts and actor-queue.ts in src/tasks/host, and guest-actor.ts. */

import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import type { ActorPlan } from "../../../src/tasks/protocol/messages.ts";
import type { ActorJob } from "../../../src/tasks/protocol/task-call.ts";
import { ActorState, type QueuedCall, type Target } from "../../../src/tasks/state-machine/actor.ts";
import { isFinal } from "../../../src/tasks/state-machine/job.ts";
import { ACTOR_MOVE_GRACE_MS, ACTOR_STOP_GRACE_MS, REMOTE_ACTOR_STOP_MS } from "../../../src/tasks/timeouts.ts";
import type { Timer } from "../../tasks/simulator/clock.ts";
import { check } from "../../tasks/simulator/pool.ts";
import type { Actor, Invocation, Outcome } from "./actor.ts";
import { ActorProcess } from "./actor-process.ts";
import type { ServerCall } from "./call.ts";
import type { Server } from "./server.ts";
import { Task } from "./task.ts";

const JOB_END_MS = REMOTE_ACTOR_STOP_MS + DEFAULT_TIMEOUTS.actorDisposeMs + DEFAULT_TIMEOUTS.stopHookMs;

export interface Call extends QueuedCall {
  readonly invocation: Invocation;
  /** Without an outcome, the call goes back to the node that has sent it. */
  readonly onEnd: (outcome: Outcome | undefined) => void;
  /** Its result in this node's store. */
  outcome?: Outcome | undefined;
  isAwaited?: boolean;
}

export type Command = { call: number; invocation: Invocation } | { cancel: number };
export type Report = { restarts: number; isOpen: boolean } | { called: number; outcome: Outcome };

export class ActorHost {
  readonly state: ActorState<Call>;
  process: ActorProcess | undefined;
  /** The job that places the actor. */
  placement: ServerCall | undefined;
  isStarting: boolean;
  isPaused = false;
  isStopping = false;
  isLeaving = false;
  /** On another node than the owner's, the calls by the owner's numbers. */
  readonly #received = new Map<number, Call>();
  #waits: { readonly isOver: () => boolean; readonly timer: Timer; readonly resume: () => void }[] = [];
  #restartTimer: Timer | undefined;
  #lastNumber = 0;
  #isFlushDue = false;
  #mayRestart = true;

  /** With a `guest`, the actor belongs to another node. */
  constructor(
    readonly server: Server,
    readonly actor: Actor,
    readonly plan: ActorPlan,
    readonly guest?: ServerCall,
  ) {
    this.state = new ActorState(plan, plan.usedRestarts);
    this.placement = guest;
    this.isStarting = !plan.isRestart;
    server.actors.add(this);
  }

  /** The job of another node's actor. */
  static jobFor(server: Server, call: ServerCall, plan: ActorPlan): ActorJob {
    const host = () => {
      call.host = new ActorHost(server, call.task.actor!, plan, call);
      call.host.start();
    };
    const evict = () => {
      call.host!.#pause();
      call.host!.end(0);
    };
    return { plan, host, evict, mayMove: () => call.host?.isLeaving === false && call.host.state.hasRestartsLeft };
  }

  start(): void {
    this.#restartTimer = undefined;
    const { server, actor } = this;
    if (this.isStopping) return;
    if (actor.setup.program !== undefined && this.placement === undefined) this.#place();
    else this.process = new ActorProcess(this, actor.onSpawn(this));
    server.checkBudgets();
  }

  call(invocation: Invocation, onEnd: Call["onEnd"]): Call {
    const queued = { state: "queued", sequence: 0, sentAt: 0, isCancelled: false } as const;
    const call: Call = { ...queued, number: ++this.#lastNumber, caller: invocation.caller, invocation, onEnd };
    this.state.add(call);
    this.#flushLater();
    return call;
  }

  cancel(call: Call): void {
    if (call.state === "ended") return;
    call.isCancelled = true;
    if (call.state !== "sent") this.#fail(call, "cancelled");
    else if (this.process === undefined) this.#command({ cancel: call.number });
    else this.process.cancel(call);
  }

  /** Gives the calls `graceMs`, and stops the process or has it stopped. */
  end(graceMs = ACTOR_STOP_GRACE_MS): void {
    if (this.isStopping) return;
    this.isStopping = true;
    if (this.#restartTimer !== undefined) this.#restartTimer.work = undefined;
    this.#flush();
    this.#drain(graceMs, () => {
      this.#pause();
      this.process?.stop();
      this.#wait(
        () => this.process === undefined,
        Infinity,
        () => this.#endJob(),
      );
    });
  }

  // On another node than the owner's.

  leave(): void {
    if (this.isLeaving || !this.state.hasRestartsLeft) return;
    this.isLeaving = true;
    this.#pause();
    if (this.process === undefined && this.#restartTimer?.work !== undefined) {
      this.#restartTimer.work = undefined;
      this.#report({ restarts: --this.state.restarts, isOpen: false });
    }
    this.#drain(ACTOR_MOVE_GRACE_MS, () => this.end(0));
  }

  perform(command: Command): void {
    if (!this.server.actors.has(this)) return;
    if ("cancel" in command) {
      const call = this.#received.get(command.cancel);
      if (call !== undefined) this.cancel(call);
      return;
    }
    const onEnd: Call["onEnd"] = outcome => outcome && this.#report({ called: command.call, outcome });
    this.#received.set(command.call, this.call(command.invocation, onEnd));
  }

  #report(body: Report): void {
    if (this.guest !== undefined) this.server.queue.emit({ type: "report", guest: this.guest.guest!, body });
  }

  #pause(): void {
    this.isPaused = true;
    this.state.target = undefined;
  }

  // From the process, or from the node that has it.

  open(target: Target): void {
    this.isStarting = false;
    this.#report({ restarts: this.state.restarts, isOpen: true });
    if (!this.isPaused && this.process?.isAlive !== false) this.state.open(target, this.server.now);
    if (this.guest === undefined) this.actor.onConstructed();
    this.#flush();
  }

  onCalled(call: Call): void {
    if (call.state !== "sent") return;
    this.state.finish(call, this.server.now);
    this.#remove(call);
    this.#wake();
  }

  onExit(): void {
    const { isConstructed, hasThrown } = this.process!;
    if (isConstructed && this.state.target === undefined) this.open("process");
    for (const call of [...this.state.calls.values()]) if (call.outcome !== undefined) this.onCalled(call);
    this.process = undefined;
    this.#onLoss("died", !(hasThrown && this.isStarting));
  }

  onReport(report: Report): void {
    if ("restarts" in report) {
      this.state.restarts = report.restarts;
      if (report.isOpen) this.open("node");
      return;
    }
    const call = this.state.calls.get(report.called);
    if (call?.state !== "sent") return;
    call.outcome = report.outcome;
    this.onCalled(call);
  }

  /** With `isLost`, the job's node has not reported its end. */
  onJobEnd({ job, task }: ServerCall, isLost: boolean): void {
    this.state.target = undefined;
    this.server.after(0, () => {
      this.placement = undefined;
      if (job.state === "done") this.#onLoss("left", task.mayRestart);
      else this.#onLoss("lost", isLost || !this.isStarting);
    });
  }

  #onLoss(how: "died" | "lost" | "left", mayRestart: boolean): void {
    const { state, server } = this;
    server.log(() => `loses ${this.actor.name}: ${how}`);
    server.cluster.seen.add(`actor ${how}`);
    for (const call of state.close(how)) this.#fail(call, "gone");
    for (const call of [...state.calls.values()]) if (call.isCancelled) this.#fail(call, "cancelled");
    if (!this.isStopping && mayRestart && state.hasRestartsLeft) {
      // An actor that is leaving its node restarts on the next one.
      if (!this.isPaused) {
        this.#restartTimer = server.after(state.restart(server.now, server.random(100) / 100), () => this.start());
        this.#report({ restarts: state.restarts, isOpen: false });
      }
    } else if (!this.isStopping) {
      this.#mayRestart = false;
      if (this.guest === undefined) this.actor.onGivenUp(this);
      this.end();
    }
    this.#wake();
  }

  #place(): void {
    const { server, actor, state } = this;
    const task = new Task(actor.setup.program!, server.node, 0, actor);
    const plan = { ...this.plan, usedRestarts: state.restarts, isRestart: !this.isStarting };
    const job: ActorJob = { plan, host: () => this.start(), evict: () => this.end() };
    this.placement = server.place(task, actor.setup.client, undefined, job);
    this.placement.host = this;
  }

  #endJob(): void {
    const { server, placement } = this;
    if (placement !== undefined && this.guest === undefined && !isFinal(placement.job.state)) {
      const { job, task } = placement;
      task.isCancelled = true;
      server.emit(job.state === "hosting" ? { type: "vacate", job } : { type: "cancel", job, isEnforced: false });
    }
    this.#wait(
      () => this.placement === this.guest,
      JOB_END_MS,
      () => this.#exit(),
    );
  }

  #exit(): void {
    const { server, state, guest } = this;
    server.actors.delete(this);
    for (const call of state.close("lost")) this.#fail(call, "gone");
    for (const call of [...state.calls.values()]) {
      if (guest === undefined) this.#fail(call, "gone");
      else this.#remove(call);
    }
    if (guest === undefined) {
      this.actor.onEnd();
      return;
    }
    guest.task.mayRestart = this.#mayRestart;
    server.store(guest, guest.program.id);
    server.emit({ type: "vacate", job: guest.job });
  }

  #fail(call: Call, outcome: Outcome): void {
    call.outcome ??= outcome;
    this.#remove(call);
  }

  #remove(call: Call): void {
    this.state.remove(call);
    this.#flushLater();
    call.onEnd(call.outcome);
  }

  #flushLater(): void {
    if (!this.#isFlushDue) this.server.after(0, () => this.#flush());
    this.#isFlushDue = true;
  }

  #flush(): void {
    const { server, state } = this;
    this.#isFlushDue = false;
    const { send, wait } = state.take(server.now, ({ invocation }) => !invocation.isReady);
    for (const call of wait.filter(({ isAwaited }) => !isAwaited)) {
      call.isAwaited = true;
      server.cluster.seen.add(`call waits ${this.guest === undefined ? "at home" : "away"}`);
      call.invocation.whenReady(() =>
        server.after(server.latency(), () => {
          state.resolve(call);
          this.#flushLater();
        }),
      );
    }
    if (send.length === 0) return;
    const isCurrent = this.placement === undefined || !this.placement.isVoid;
    check(isCurrent, () => `outlived: ${this.actor.name} gets a call on ${server.node.id} after its job has ended`);
    if (this.process !== undefined) this.process.add(send);
    else for (const { number, invocation } of send) this.#command({ call: number, invocation });
  }

  #command(body: Command): void {
    const { job, task } = this.placement!;
    if ("call" in body) task.commanded.push(body.invocation);
    if (job.node !== undefined) this.server.queue.emit({ type: "command", job, body });
  }

  #drain(ms: number, resume: () => void): void {
    const { state } = this;
    const hasInstance = () => this.process !== undefined || state.target !== undefined;
    this.#wait(() => !hasInstance() || (this.isPaused ? !state.isBusy : state.calls.size === 0), ms, resume);
  }

  #wait(isOver: () => boolean, ms: number, resume: () => void): void {
    const timer = this.server.after(ms, () => {
      this.#waits = this.#waits.filter(wait => wait.timer !== timer);
      resume();
    });
    this.#waits.push({ isOver, timer, resume });
    this.#wake();
  }

  #wake(): void {
    const over = this.#waits.filter(({ isOver }) => isOver());
    this.#waits = this.#waits.filter(wait => !over.includes(wait));
    for (const { timer, resume } of over) {
      timer.work = undefined;
      this.server.after(0, resume);
    }
  }
}
