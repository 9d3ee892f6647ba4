/** Takes over the order of a caller's jobs once their results may not fit in the store. Loaded on first use. */

import { timeouts } from "../../base/timeouts.ts";
import type { ObjectRef } from "../../object/ref.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import type { GatedStore } from "../../store/access.ts";
import { bytesHere, isStored } from "../protocol/arguments.ts";
import { MIN_REPORTED_BYTES } from "../protocol/messages.ts";
import { STORE_SHARE } from "../protocol/store-share.ts";
import { isFinal, Job } from "../state-machine/job.ts";
import { BUSY_PLAN_STALL_MS, MAX_PAUSE_MS, PLAN_POLL_MS, PLAN_STALL_MS, REMOTE_SIZE_INTERVAL_MS } from "../timeouts.ts";
import type { ActorConsumer, SchedulerView } from "./executor.ts";
import { Plan } from "./plan.ts";
import { Step } from "./step.ts";
import { StoredResults } from "./stored-results.ts";

/** The task of the steps that stand for actor calls. Their results are not planned. */
const ACTOR_CALL = "";

/** A plan is dropped after this many small results in a row. */
const MAX_SMALL_RESULTS = 1024;

const MAX_KNOWN_TASKS = 1024;
const MAX_WIDENINGS = 32;

/** After a pass over a whole plan that took longer than `FREE_PASS_MS`, the next waits this many times as long. */
const PASS_PAUSE = 4;
const FREE_PASS_MS = 0.5;

/** What has been learned about the calls of one task. */
interface Profile {
  /** The estimated size of their results. It rises at once for larger results, and falls slowly for smaller ones. */
  bytes: number;
  /** When the size of a result on another node was last requested. */
  sampledAt: number;
}

/** The planned jobs that one client or task has submitted. */
class PlannedJobs {
  readonly jobs = new Map<Step, Job>();
  /** The planned actor calls whose inputs are not ready yet. */
  readonly actorCalls = new Map<Step, ActorConsumer>();
  /** The latest call of each `ActorConsumer.queue`. */
  readonly lastCalls = new Map<string, Step>();
  /** The calls that are not in the plan yet. */
  incoming: (Job | ActorConsumer)[] = [];
  /** Counted in polls, so that a stall of this process does not look like a silent client. */
  quietPolls = 0;
  /** Whether large tasks wait for the caller to submit their consumers. */
  isPaused = false;
  /** When the pause began. It remains if that did not bring the consumers, so that a caller loses the time only once. */
  pausedAt: number | undefined;
  /** Whether the results that no known call consumes will not fit. Undefined if that must be checked again. */
  isShort: boolean | undefined;
  smallResults = 0;
  /** The polls since a job succeeded. */
  stalledPolls = 0;
  /** How often the window has been doubled since a job succeeded. */
  widenings = 0;
  nextPassAt = 0;

  /** `latest` describes the last call with large results. */
  constructor(
    readonly key: number,
    readonly plan: Plan,
    public latest: Caller & { readonly task: string },
  ) {}
}

/** The fields of a job that the planner retains. The job itself would keep its results in the store. */
type Caller = Pick<Job, "owner" | "parent" | "priority">;

export class Planner {
  readonly #host: SchedulerView;
  readonly #allow: (owner: number, count: number) => void;
  readonly #store: GatedStore;
  readonly #stored: StoredResults;
  readonly #groups = new Map<number, PlannedJobs>();
  readonly #steps = new Map<Job, Step>();
  readonly #profiles = new Map<string, Profile>();
  /** The sizes of large results, from their report until the end of their jobs. */
  readonly #sizes = new WeakMap<Job, number>();
  /** The estimate for a task that has not returned anything yet. */
  #latestBytes = 0;
  #timer: Timeout | undefined;

  /** `allow` lets a client exceed its `queue` option by `count` calls. */
  constructor(store: GatedStore, host: SchedulerView, allow: (owner: number, count: number) => void) {
    this.#allow = allow;
    this.#host = host;
    this.#store = store;
    this.#stored = new StoredResults(store);
  }

  /** Whether a client's own calls are planned, and so must not be packed. */
  plans(owner: number): boolean {
    return this.#groups.has(keyOf({ owner, parent: undefined }));
  }

  onSubmit(job: Job): void {
    const { task, isGuest } = job.call;
    if (isGuest) return;
    const group = this.#groups.get(keyOf(job));
    if (group !== undefined) group.incoming.push(job);
    else if (this.#isLarge(task)) this.#consider(job, task);
  }

  onActorCall(producer: Job, consumer: ActorConsumer): void {
    this.#groups.get(keyOf(producer))?.incoming.push(consumer);
  }

  /** Call it before the end of a job that has stored large results on this node. */
  onLargeResults(job: Job, bytes: number): void {
    if (!job.call.isGuest) this.#sizes.set(job, bytes);
  }

  /** Like `onLargeResults`, for results that stay on another node. `measure` asks that node for their size. */
  onRemoteResults({ owner, parent, priority, call: { task } }: Job, measure: () => Promise<number>): void {
    const profile = this.#profileOf(task);
    if (now() - profile.sampledAt < REMOTE_SIZE_INTERVAL_MS) return;
    profile.sampledAt = now();
    const learn = (bytes: number) => {
      this.#learn(task, bytes);
      if (bytes >= MIN_REPORTED_BYTES) this.#consider({ owner, parent, priority }, task);
      this.#host.dispatch();
    };
    // Ignore a failed request: the size is sampled again for a later result of this task.
    measure().then(learn, () => undefined);
  }

  onEnd(job: Job, wasAway: boolean): void {
    const { task, onEnd, each, stream } = job.call;
    const planned = this.#steps.get(job);
    const isDone = job.state === "done" && !stream;
    const isRemote = wasAway && this.#isLarge(task);
    const bytes = isDone ? (this.#sizes.get(job) ?? (isRemote ? this.#sizeOf(task) : 0)) : 0;
    if (isDone && !wasAway && (bytes > 0 || planned !== undefined || this.#isLarge(task))) this.#learn(task, bytes);
    // Don't track the results of `run` and `map`, because they are about to be freed.
    if (bytes > 0 && !planned?.consumers.size && onEnd === undefined && !each) this.#stored.add(job, bytes);
    const group = this.#groups.get(keyOf(job));
    if (planned !== undefined) this.#end(job, planned, bytes, job.state !== "done");
    if (bytes > 0) this.#consider(job, task);
    if (group === undefined) return;
    group.smallResults = bytes > 0 ? 0 : group.smallResults + 1;
    if (!isDone) return;
    group.stalledPolls = 0;
    group.widenings = 0;
  }

  /** Postpones and resumes jobs. Call it before they are assigned. */
  update(): void {
    for (const group of this.#groups.values()) {
      const fresh = group.incoming
        .splice(0)
        .flatMap(call => (call instanceof Job ? this.#add(group, call) : this.#addActorCall(group, call)) ?? []);
      if (group.jobs.size === 0 || group.smallResults > MAX_SMALL_RESULTS) this.#drop(group);
      else this.#advance(group, fresh);
    }
  }

  /** Resumes all jobs, because this thread is about to block. */
  abandon(): void {
    for (const group of this.#groups.values()) this.#drop(group);
  }

  // Starts to plan the jobs of a caller whose task returns large results, if the store may be too small for them.
  #consider({ owner, parent, priority }: Caller, task: string): void {
    const latest = { owner, parent, priority, task };
    const key = keyOf(latest);
    const known = this.#groups.get(key);
    if (known !== undefined) {
      known.latest = latest;
      return;
    }
    const { jobs, leaders } = this.#host.state;
    if (!this.#stored.wouldExceed(this.#sizeOf(task) * this.#host.count, STORE_SHARE)) return;
    const group = new PlannedJobs(key, new Plan(this.#sizeOf), latest);
    for (const job of leaders) if (keyOf(job) === key) this.#host.emit({ type: "unpack", job });
    const candidates = jobs.get(parent ?? 0)?.children ?? jobs.values();
    group.incoming = [...candidates]
      .filter(job => keyOf(job) === key && !job.call.isGuest)
      .flatMap(job => [job, ...(this.#host.actorConsumers.get(job) ?? [])]);
    // Restore submission order, because unpacking appends jobs after newer ones.
    group.incoming.sort((a, b) => a.number - b.number);
    this.#groups.set(key, group);
    this.#timer ??= startInterval(() => this.#poll(), PLAN_POLL_MS).unref();
  }

  #drop(group: PlannedJobs): void {
    this.#groups.delete(group.key);
    this.#setPaused(group, false);
    for (const job of group.jobs.values()) {
      this.#steps.delete(job);
      this.#resume(job, false);
    }
    if (this.#groups.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #add(group: PlannedJobs, job: Job): Step | undefined {
    const { task, args, needs, stream, each, onEnd } = job.call;
    // A generator runs along with its reader.
    if (isFinal(job.state) || stream) return undefined;
    const step = new Step(task, job.priority, job.number);
    step.hasLargeArguments = bytesHere(this.#store, args) >= Math.max(MIN_REPORTED_BYTES, this.#latestBytes / 2);
    // Resuming it puts it ahead of the jobs that only produce.
    if (step.hasLargeArguments && !group.isPaused) this.#postpone(job);
    const refs = this.#stored.refsIn(args) ?? needs ?? [];
    const direct = new Set(needs?.map(({ slot }) => slot));
    for (const ref of refs) this.#link(group, step, ref, !direct.has(ref.slot));
    // The results of `run` and `map` get no consumers, so steady calls of those must not prolong a pause.
    if (this.#isLarge(task) && onEnd === undefined && !each) group.quietPolls = 0;
    group.plan.add(step);
    group.jobs.set(step, job);
    this.#steps.set(job, step);
    return step;
  }

  #addActorCall(group: PlannedJobs, call: ActorConsumer): undefined {
    const { queue, needs } = call;
    const step = new Step(ACTOR_CALL, group.latest.priority, call.number);
    const previous = group.lastCalls.get(queue);
    if (previous !== undefined) step.read(previous, false);
    for (const ref of needs) this.#link(group, step, ref, false);
    group.plan.add(step);
    group.actorCalls.set(step, call);
    group.lastCalls.set(queue, step);
  }

  // Records that a step reads an object, if that is a result of its group.
  #link(group: PlannedJobs, step: Step, ref: ObjectRef, isNested: boolean): void {
    const producer = this.#host.producerOf(ref);
    const input = producer === undefined ? this.#stored.take(ref) : this.#steps.get(producer);
    if (input === undefined || (input.state !== "ended" && !group.jobs.has(input))) return;
    step.read(input, isNested);
    group.quietPolls = 0;
  }

  // The planner cannot postpone an actor call. It only waits for the end of one whose inputs are ready.
  async #awaitActorCall(group: PlannedJobs, step: Step): Promise<void> {
    const { queue, result } = group.actorCalls.get(step)!;
    group.actorCalls.delete(step);
    await this.#store.wait([result]).catch(ignore);
    if (group.lastCalls.get(queue) === step) group.lastCalls.delete(queue);
    group.plan.end(step, 0);
    group.stalledPolls = group.widenings = 0;
    this.#host.dispatch();
  }

  #advance(group: PlannedJobs, fresh: readonly Step[]): void {
    const { plan, jobs } = group;
    const start = now();
    const isDue = start >= group.nextPassAt;
    if (isDue) this.#checkPause(group);
    const sorts = isDue && plan.isStale;
    const share = (STORE_SHARE * this.#stored.room) / this.#groups.size;
    if (sorts) this.#sort(group, share);
    const workers = this.#host.state.config.slots + (this.#host.queue?.otherWorkers ?? 0);
    const window = workers * 2 ** (1 + group.widenings);
    const released = group.isPaused ? plan.releaseConsumers() : plan.release({ share, window });
    for (const step of sorts ? plan.steps : fresh) {
      const isExempt = !step.isLinked && (step.priority > group.latest.priority || !this.#isLarge(step.task));
      if (step.state === "postponed" && !isExempt && jobs.has(step)) this.#postpone(jobs.get(step)!);
    }
    this.#apply(group, released);
    if (!group.isPaused) this.#occupy(group, workers);
    const ms = now() - start;
    if (isDue && ms > FREE_PASS_MS) group.nextPassAt = now() + Math.min(MAX_PAUSE_MS, PASS_PAUSE * ms);
  }

  #apply(group: PlannedJobs, released: readonly Step[]): void {
    const { plan, jobs } = group;
    for (const step of released) {
      group.isShort ??= this.#stored.wouldExceed(plan.finalBytes, 1 - STORE_SHARE);
      const job = jobs.get(step);
      // Its consumers are postponed until its report, which must not wait for the next task of its worker.
      if (job !== undefined && isQueued(job)) job.isAwaited ||= step.consumers.size > 0;
      if (job !== undefined) this.#resume(job, group.isShort && plan.isPreferred(step));
      else if (group.actorCalls.has(step)) void this.#awaitActorCall(group, step);
    }
  }

  // Admits more than the share while workers are idle. A step that waits for something outside the plan occupies none.
  #occupy(group: PlannedJobs, workers: number): void {
    const { plan } = group;
    const room = () => this.#stored.roomFor(plan.storedBytes) / this.#groups.size;
    for (;;) {
      // Only other nodes know whether the jobs that they have taken are computing.
      const idle = this.#host.queue === undefined ? this.#host.state.idleSlots : workers - plan.activeCount;
      const released = plan.releaseMore(idle, room);
      if (released.length === 0) return;
      this.#apply(group, released);
    }
  }

  #sort({ plan, jobs }: PlannedJobs, share: number): void {
    const { state, emit } = this.#host;
    for (const worker of state.workers.values())
      if (worker.hasQueue && worker.jobs.values().some(job => jobs.has(this.#steps.get(job)!)))
        emit({ type: "unqueue", worker });
    for (const [step, job] of jobs) step.state = isQueued(job) ? "postponed" : "started";
    plan.sort(share);
  }

  #postpone(job: Job): void {
    if (job.isPostponed || !isQueued(job)) return;
    this.#host.emit({ type: "postpone", job });
    if (job.state === "away") this.#host.queue!.postpone(job);
  }

  #resume(job: Job, isPreferred: boolean): void {
    if (!job.isPostponed) return;
    this.#host.emit({ type: "resume", job, isPreferred });
    if (job.state === "away") this.#host.queue!.resume(job);
  }

  // Pauses large tasks while their caller is still submitting. If it submits a graph level by level, the consumers come
  // last, and a good order cannot be chosen without them.
  #checkPause(group: PlannedJobs): void {
    const { plan, quietPolls, pausedAt = now() } = group;
    const stored = this.#stored;
    const mayPause = quietPolls * PLAN_POLL_MS < timeouts.quietCallerMs && now() - pausedAt < MAX_PAUSE_MS;
    // The results without a known consumer use up the share, and those to come will not fit.
    const isNeeded = () =>
      group.isPaused
        ? stored.wouldExceed(plan.finalBytes, STORE_SHARE)
        : !stored.spills && stored.wouldExceed(0, STORE_SHARE) && stored.wouldExceed(plan.finalBytes, 1);
    const wasPaused = group.isPaused;
    // A caller that makes a few calls at a time is not submitting a graph, and would wait for each of them.
    const isGraph = () =>
      group.jobs.size > 2 * this.#host.state.config.slots && plan.finalBytes > STORE_SHARE * stored.room;
    this.#setPaused(group, mayPause && isNeeded() && (wasPaused || isGraph()));
    if (mayPause && group.isPaused !== wasPaused) group.pausedAt = wasPaused ? undefined : pausedAt;
  }

  #setPaused(group: PlannedJobs, isPaused: boolean): void {
    if (group.isPaused === isPaused) return;
    group.isPaused = isPaused;
    group.plan.isStale = true;
    // Raise the caller's queue limit, because a full queue may be keeping it from submitting the consumers.
    const count = isPaused ? this.#stored.roomForCalls([...group.jobs.values()].at(-1)!.call.args) : 0;
    if (group.latest.parent === undefined) this.#allow(group.latest.owner, count);
  }

  // Jobs that were sent before they had consumers are reported in batches, and a slow task holds up the batch.
  #endUnreported(): void {
    for (const worker of this.#host.state.workers.values())
      for (const job of worker.jobs.values()) {
        const step = this.#steps.get(job);
        if (!step?.consumers.size || job.isAwaited || !isStored(this.#store, job.call.results[0]!)) continue;
        this.#end(job, step, this.#sizeOf(step.task), false);
      }
  }

  #end(job: Job, step: Step, bytes: number, hasFailed: boolean): void {
    const { plan, jobs } = this.#groups.get(keyOf(job))!;
    plan.end(step, bytes, hasFailed);
    jobs.delete(step);
    this.#steps.delete(job);
  }

  #poll(): void {
    this.#endUnreported();
    for (const group of this.#groups.values()) {
      group.quietPolls++;
      group.isShort = undefined;
      if (!group.isPaused && (++group.stalledPolls * PLAN_POLL_MS) % PLAN_STALL_MS === 0) this.#widen(group);
    }
    this.#host.dispatch();
  }

  // Doubles the window of a stalled plan. Admitted jobs may depend on postponed ones in ways that their arguments don't
  // show, such as through a channel. Or the results cannot fit at all, and the postponed jobs should not fail one by one.
  #widen(group: PlannedJobs): void {
    const { usedSlots, workers } = this.#host.state;
    const admitted = [...group.jobs.values().filter(job => !job.isPostponed)];
    const isBusy =
      usedSlots > 0 || admitted.some(job => job.node !== undefined || (job.cpus === 0 && job.worker !== 0));
    const hasQueue = admitted.some(job => job.state !== "waiting" && isQueued(job));
    // Admitting more jobs would not help, because they would only queue behind those already admitted.
    if (hasQueue && (isBusy || workers.values().some(({ isFull }) => isFull))) return;
    if ((isBusy || hasQueue) && (group.stalledPolls * PLAN_POLL_MS) % BUSY_PLAN_STALL_MS !== 0) return;
    group.widenings = Math.min(group.widenings + 1, MAX_WIDENINGS);
  }

  #learn(task: string, bytes: number): void {
    const profile = this.#profileOf(task);
    const before = this.#sizeOf(task);
    profile.bytes = Math.max(bytes, Math.floor((profile.bytes * 15) / 16));
    if (bytes >= MIN_REPORTED_BYTES) this.#latestBytes = bytes;
    if (profile.bytes <= 2 * before + MIN_REPORTED_BYTES && 2 * profile.bytes >= before) return;
    for (const { plan } of this.#groups.values()) plan.isStale = true;
  }

  #profileOf(task: string): Profile {
    if (this.#profiles.size > MAX_KNOWN_TASKS) this.#profiles.delete(this.#profiles.keys().next().value!);
    return this.#profiles.get(task) ?? this.#profiles.getOrInsert(task, { bytes: -1, sampledAt: -Infinity });
  }

  #isLarge(task: string): boolean {
    return (this.#profiles.get(task)?.bytes ?? 0) >= MIN_REPORTED_BYTES;
  }

  readonly #sizeOf = (task: string): number => {
    const bytes = task === ACTOR_CALL ? 0 : (this.#profiles.get(task)?.bytes ?? -1);
    return bytes < 0 ? this.#latestBytes : bytes;
  };
}

// A task's subtasks get their own group, because the task may wait for them while holding its own group's share.
function keyOf({ owner, parent }: Pick<Job, "owner" | "parent">): number {
  return parent ?? -1 - owner;
}

function isQueued({ state, node }: Job): boolean {
  return state === "waiting" || state === "ready" || state === "throttled" || (state === "away" && node === undefined);
}
