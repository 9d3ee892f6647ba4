import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { inNextTurn, now, sleep, startTimeout, type Timeout } from "../../runtime/time/clock.ts";
import { gateOf, nodeAccessOf } from "../../store/access.ts";
import { Failure, rejectResults } from "../../tasks/protocol/failure.ts";
import { wordsOf } from "../../tasks/protocol/messages.ts";
import { type ActorCommand, resultsOf, type TaskCall } from "../../tasks/protocol/task-call.ts";
import type { ClusterQueue } from "../../tasks/scheduler/executor.ts";
import type { Job } from "../../tasks/state-machine/job.ts";
import type { MembershipEvent } from "../directory/members.ts";
import { MIN_DIALOG_LOSS_MS, PEER_RETRY_MS } from "../timeouts.ts";
import type { TaskDeps } from "./deps.ts";
import type { GuestCode } from "./guest-code.ts";
import { Guests } from "./guests.ts";
import { collectResults, readInline } from "./results.ts";
import { dialogIdFor } from "./state-machine/dialogs.ts";
import type { Batch, Effect, Event, Message } from "./state-machine/events.ts";
import { handle, isQuiet } from "./state-machine/machine.ts";
import { State } from "./state-machine/state.ts";
import { Streams } from "./streams.ts";
import {
  type ActorReport,
  type BatchReply,
  checkBatchReply,
  checkNumbers,
  type SentCall,
  type SentCommand,
  type SentResults,
  TaskPath,
} from "./task-messages.ts";
import type { TaskNode } from "./task-node.ts";

const DISPATCH: Event = { type: "dispatch" };

export interface QueueDeps extends TaskDeps {
  readonly taskNode: TaskNode;
  readonly guestCode: GuestCode;
  /** Chooses a node for a job that is away, and submits it. */
  readonly place: (job: Job) => void;
}

/** Drives the state machine: feeds it events, and performs its effects. */
export class TaskQueue implements ClusterQueue {
  /** For reading only. */
  readonly state: State;
  readonly guests: Guests;
  readonly #deps: QueueDeps;
  readonly #streams: Streams;
  readonly #stopListening: () => void;
  /** The effects being performed. Events that they cause append theirs, so that all stay in order. */
  #effects: Effect[] | undefined;
  #tick: Timeout | undefined;
  #isDispatchDue = false;
  #isClosed = false;
  /** Whether all values in the batch being received have been stored. */
  #isStored = true;
  /** The results in the batch being received that were too large to send, and are still on the other node. */
  readonly #remoteResults: ObjectRef[] = [];
  /** The messages with grants that have been sent at least once. */
  readonly #encoded = new WeakSet<Message>();
  /** The number of workers that other nodes have for this one's tasks. */
  otherWorkers = 0;

  constructor(deps: QueueDeps) {
    const { node, host, taskNode, log } = deps;
    this.#deps = deps;
    const config = {
      node: node.number,
      epoch: node.peers.recordOf(node.number)!.epoch,
      orderMs: timeouts.taskOrderMs,
      silentMs: timeouts.fetchSilenceMs,
      lostMs: Math.max(MIN_DIALOG_LOSS_MS, 2 * node.directory.timeoutMs, 2 * timeouts.fetchSilenceMs),
      settleMs: node.directory.timeoutMs,
      scaleUpMs: deps.scaleUpMs,
    };
    this.state = new State(config, host.scheduler.state);
    this.guests = new Guests(deps, deps.guestCode, this.emit);
    this.#streams = new Streams(node, { queue: taskNode.queue, log, onChange: () => this.update() });
    taskNode.onProblem = () => this.update();
    host.scheduler.queue = this;
    this.#stopListening = node.peers.onMembership(event => this.#onMembership(event));
    for (const id of node.peers.ids()) this.#onMembership({ type: "joined", node: node.peers.recordOf(id)! });
    this.onDispatch();
  }

  withdraw(job: Job): void {
    this.emit({ type: "cancel", job });
  }

  retry(job: Job): void {
    this.emit({ type: "retry", job });
  }

  onFetchError(job: Job, error: unknown): void {
    this.guests.onFetchError(job, error);
  }

  postpone(job: Job): void {
    if (this.state.tasks.has(job)) this.emit({ type: "closed", job, isKept: false });
  }

  resume(job: Job): void {
    this.#deps.place(job);
  }

  readonly emit = (event: Event): void => {
    this.onDispatch();
    this.#handle(event);
  };

  async receive(node: string, batch: Batch): Promise<BatchReply> {
    const next = (this.state.dialogs.get(node)?.receivedCount ?? 0) + 1;
    // Report false for a duplicate batch, because it is no longer known whether its values were stored.
    this.#isStored = batch.sequence === next;
    for (const message of batch.messages) {
      if (message.type !== "cancel") continue;
      const job = this.state.dialogs.get(node)?.guests.get(message.number)?.job;
      if (job !== undefined) job.cancelledBy ??= message.by;
    }
    this.emit({ type: "received", node, batch });
    const reply = { session: dialogIdFor(this.state, node), isStored: this.#isStored };
    // The other node holds its results only briefly after this reply.
    if (this.#remoteResults.length > 0)
      await this.#deps.node.held.reportNeeded(this.#deps.node.messages, this.#remoteResults.splice(0));
    return reply;
  }

  /** Checks whether this node can exchange tasks, and tells the state machine and the other nodes of a change. */
  update(): void {
    const { node, taskNode, log } = this.#deps;
    const state = this.state;
    if (this.#isClosed) return;
    if (!node.directory.isAvailable) this.#streams.fail();
    const { isUp, missingCommands } = this.#streams;
    const acl = `the directory's ACL lacks commands for the task queue: add ${missingCommands.join(" ")} with ACL SETUSER`;
    const problem = taskNode.problem ?? (missingCommands.length > 0 ? acl : undefined);
    if (problem === acl && state.problem !== acl) log("tasks stay on this node", acl);
    if (isUp !== state.isUp || problem !== state.problem) this.emit({ type: "health", isUp, problem });
    const ownProblem = problem ?? (state.slots === 0 ? "its workers fail to start" : undefined);
    const { executable } = this.#deps.code;
    const missingCode = this.#deps.guestCode.missing();
    const { actorShares: actors, usedSlots, resources } = state.scheduler;
    taskNode.announce({ isPaused: state.isDraining, problem: ownProblem, executable, missingCode, actors });
    // Fractional amounts accumulate rounding errors.
    const used = Object.keys(state.resources).map(name => [name, Number((resources.used.get(name) ?? 0).toFixed(6))]);
    node.directory.update({ load: { cpus: usedSlots, resources: Object.fromEntries(used) } });
  }

  /** Delivers the last messages, until the time `end` at the latest, and leaves the streams. */
  async close(end: number): Promise<void> {
    do await sleep(PEER_RETRY_MS / 10);
    while (!isQuiet(this.state) && now() < end);
    this.#isClosed = true;
    // A report may have arrived even if its reply has not.
    for (const { node, batch } of this.state.sending) this.#holdResults(node, batch?.messages ?? [], false);
    this.#tick?.cancel();
    this.#stopListening();
    await this.#streams.close();
  }

  #onMembership(event: MembershipEvent): void {
    const { id } = event.node;
    const { members } = this.state;
    if (event.type === "left") {
      // "joined" follows at once. Removing the node until then would fail the tasks that wait for it.
      if (event.reason === "restarted") return;
      if (members.get(id)?.workers) this.#streams.remove(id);
      this.emit({ type: "left", node: id });
    } else {
      const member = this.#deps.taskNode.memberOf(event.node);
      if (Bun.deepEquals(member, members.get(id))) return;
      this.emit({ type: "member", member });
    }
    this.otherWorkers = members.values().reduce((sum, { workers, problem }) => sum + (problem ? 0 : workers), 0);
  }

  /** Dispatches in the next turn of the event loop, so that the events of this turn share messages. */
  onDispatch(): void {
    if (this.#isDispatchDue) return;
    this.#isDispatchDue = true;
    inNextTurn(() => {
      this.#isDispatchDue = false;
      this.#handle(DISPATCH);
    });
  }

  #handle(event: Event): void {
    if (this.#isClosed) return;
    const effects = handle(this.state, event, now());
    if (this.#effects !== undefined) {
      for (const effect of effects) this.#effects.push(effect);
      return;
    }
    this.#effects = effects;
    try {
      for (const effect of effects) {
        try {
          this.#perform(effect);
        } catch (error) {
          this.#onError(effect, error);
        }
      }
    } finally {
      this.#effects = undefined;
    }
  }

  // The state machine assumes that the effect succeeded, so end the affected task here, or it would hang.
  #onError(effect: Effect, error: unknown): void {
    this.#deps.log(`the task queue's step "${effect.type}" failed`, error);
    const subject = effect.type === "schedule" ? effect.event : effect;
    if ("guest" in subject) this.emit({ type: "rejected", guest: subject.guest, reason: "lost", detail: `${error}` });
    else if ("job" in subject) this.#deps.host.scheduler.fail(subject.job, error);
    else if (effect.type === "recall") this.emit({ type: "recalled" });
  }

  #perform(effect: Effect): void {
    const { host, store, node } = this.#deps;
    switch (effect.type) {
      case "schedule":
        host.scheduler.emit(effect.event);
        break;
      case "recall":
        host.scheduler.emit(effect);
        this.emit({ type: "recalled" });
        break;
      case "setTick":
        this.#tick?.cancel();
        this.#tick = startTimeout(() => this.emit({ type: "tick" }), effect.ms).unref();
        break;
      case "post":
      case "retract":
        void this.#streams[effect.type](effect.stream, effect.offer);
        break;
      case "read":
        void this.#streams.read(effect.stream).then(offers => this.emit({ ...effect, type: "offers", offers }));
        break;
      case "list":
        void node.peers.listSince(effect.time).then(() => {
          // The wait also ends when the directory fails, and the state machine must learn that first.
          this.update();
          this.emit({ ...effect, type: "listed" });
        });
        break;
      case "send":
        void this.#send(effect.node, effect.batch);
        break;
      case "streaming":
        this.#deps.receiver.allowOverflow(effect.job.call.results);
        gateOf(store).run(store =>
          nodeAccessOf(store).redirect(effect.job.call.results[1]!, { node: effect.node, slot: 0 }),
        );
        break;
      case "collect":
        this.#collect(effect.job, effect.node, effect.results as SentResults | undefined);
        break;
      case "report":
        this.#onReport(effect.job, effect.node, effect.body as ActorReport, effect.results as SentResults | undefined);
        break;
      case "lose":
        for (const command of (effect.unsent ?? []) as ActorCommand[])
          if ("call" in command) effect.job.call.actor!.onUnsent?.(command.call);
        if (host.scheduler.retryLost(effect.job, effect.failure))
          this.emit({ type: "submit", job: effect.job, node: node.number });
        break;
      case "print":
        host.clients.send(effect.client, effect.lines);
        break;
      case "disconnect":
        this.guests.disconnect(effect.client);
        break;
      default:
        this.guests.perform(effect);
    }
  }

  #onReport(
    { call: { actor } }: Job,
    node: string,
    { status, yielded, called, hasFailed = true, returned, expired, error }: ActorReport,
    sent?: SentResults,
  ): void {
    const { host, store, peers } = this.#deps;
    if (status !== undefined) actor?.onStatus?.(status);
    const streaming = yielded === undefined ? undefined : actor?.callOf?.(yielded);
    if (streaming?.first !== undefined && sent !== undefined)
      this.#store(streaming.method, [streaming.first], node, sent);
    if (returned !== undefined) actor?.onReturned?.(returned.number, returned.mayHaveStarted);
    if (expired !== undefined) actor?.onExpired?.(expired.number, expired.timeoutMs);
    if (called === undefined) return;
    actor?.onCalled?.(called, hasFailed, call => {
      const { method: task, result } = call;
      host.observer?.onActorCall(task, result);
      if (sent !== undefined) return this.#store(task, [result], node, sent);
      const message = `node ${peers.nameOf(node)} could not take the call "${task}": ${error}`;
      rejectResults(store, resultsOf(call), new Failure({ kind: "task", message, task, pid: 0 }));
    });
  }

  #collect(job: Job, node: string, sent: SentResults = []): void {
    const { results } = job.call;
    this.#store(job.call.task, results, node, sent);
    if (job.call.stream || !sent.some(value => typeof value === "number")) return;
    this.#deps.host.scheduler.planner.onRemoteResults(job, () => this.#bytesOn(node, results));
  }

  #store(task: string, results: readonly ObjectRef[], node: string, sent: SentResults): void {
    let isStored = false;
    // `isStored` stays false if a stuck lock postpones this, so that the other node retains the results.
    gateOf(this.#deps.store).run(
      store => (isStored = collectResults(store, this.#deps.receiver, results, node, sent)),
      error => {
        this.#deps.log("collecting results failed", error);
        const message = `the result from node ${this.#deps.peers.nameOf(node)} could not be recorded: ${error}`;
        rejectResults(this.#deps.store, results, new Failure({ kind: "task", message, task, pid: 0 }));
      },
    );
    this.#isStored &&= isStored;
    for (const [i, value] of sent.entries())
      if (typeof value === "number" && i < results.length) this.#remoteResults.push(results[i]!);
  }

  async #bytesOn(node: string, refs: readonly ObjectRef[]): Promise<number> {
    // Formatting a ref can time out on the lock. This method is async so that the error does not fail the task.
    const texts = refs.map(String);
    return checkNumbers(await this.#deps.peers.send(node, TaskPath.BYTES, texts)).reduce((a, b) => a + b, 0);
  }

  async #send(node: string, batch: Batch): Promise<void> {
    let reply: BatchReply | undefined;
    try {
      // Formatting a ref needs the store's lock.
      const messages = await gateOf(this.#deps.store).retry(() => batch.messages.map(message => this.#encode(message)));
      reply = checkBatchReply(await this.#deps.peers.send(node, TaskPath.BATCH, { ...batch, messages }));
    } catch {
      // The state machine sends the batch again, and acts on a lasting silence.
    }
    if (reply !== undefined && !this.#isClosed) this.#holdResults(node, batch.messages, reply.isStored);
    this.emit({ type: "sent", node, batch, reply: reply?.session });
  }

  #holdResults(node: string, messages: readonly Message[], isStored: boolean): void {
    for (const message of messages)
      if ("results" in message && message.results !== undefined)
        this.guests.onAcknowledged(node, message.results as SentResults, isStored);
  }

  #encode(message: Message): Message {
    if (message.type === "cancel")
      return { ...message, by: this.#deps.host.scheduler.jobs.get(message.number)?.cancelledBy };
    if (message.type === "command") return { ...message, body: this.#sentCommand(message.body as ActorCommand) };
    if (message.type !== "grant") return message;
    // Update the code version only on the first send, because a grant that is sent again may have arrived already.
    const isNew = !this.#encoded.has(message);
    const grants = message.grants.map(grant => {
      const own = this.#deps.host.scheduler.jobs.get(grant.number)?.call;
      if (isNew && own?.version !== undefined && !own.isExact)
        this.#deps.host.setVersion(own, this.#deps.code.currentVersionOf(own.module) ?? own.version);
      return { ...grant, call: this.#sentCall(grant.call as TaskCall, grant.usedRetries, own?.version) };
    });
    this.#encoded.add(message);
    return { ...message, grants };
  }

  #sentCall(call: TaskCall, usedRetries = 0, version = call.version ?? ""): SentCall {
    const { module, task, code = false, each = false, stream = false, args, results, needs, sizes, options } = call;
    const remaining = usedRetries === 0 ? options : { ...options, retries: options.retries - usedRetries };
    return {
      module,
      version,
      isExact: call.isExact,
      task,
      code,
      each,
      stream,
      args: readInline(this.#deps.store, args) ?? String(args),
      results: results.map(wordsOf),
      needs: needs?.map(String),
      sizes: sizes && [...sizes],
      options: remaining,
      actor: call.actor?.plan,
    };
  }

  #sentCommand(command: ActorCommand): SentCommand {
    if (!("call" in command)) return command;
    const { method, caller, args, result, first, loan, needs = [] } = command.request;
    const refs = {
      args: String(args),
      result: wordsOf(result),
      first: first && wordsOf(first),
      needs: needs.map(String),
      loan: loan && { isRetryable: loan.isRetryable },
    };
    const list = readInline(this.#deps.store, args);
    return { call: { number: command.call, method, caller: String(caller), list, ...refs } };
  }
}
