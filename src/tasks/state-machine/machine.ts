import { aheadAfter, retryDelay } from "../protocol/pacing.ts";
import { WORKER_START_RETRY_MS } from "../timeouts.ts";
import { dispatch } from "./assign.ts";
import { cancel, enforce, inspect, isCancelled, settleCancelled } from "./cancel.ts";
import type { Cause, Effect, Event } from "./events.ts";
import { isAway, isFinal, isOnWorker, isUnconfirmed, type Job } from "./job.ts";
import { MAX_FAILED_STARTS, retire, stop } from "./scale.ts";
import type { State } from "./state.ts";
import { recallQueued, scheduleTick, tick } from "./watch.ts";
import type { Worker } from "./worker.ts";

/** A job fails after this many workers die before starting it, since reading its arguments may be the cause. */
const MAX_DEATHS = 10;

type EventOf<Type extends Event["type"]> = Extract<Event, { type: Type }>;

/**
 * The scheduler's state machine: applies an event that happened at the time `now`, and returns the effects that the
 * host must perform, in order. It does no I/O, reads no clock and sets no timer. Outdated events are ignored.
 */
export function handle(state: State, event: Event, now: number): Effect[] {
  state.now = now;
  state.effects = [];
  if (!("worker" in event) || state.workers.has(event.worker.id)) HANDLERS[event.type](state, event as never);
  return state.effects;
}

const HANDLERS: { readonly [Type in Event["type"]]: (state: State, event: EventOf<Type>) => void } = {
  submit: onSubmit,
  unpack: (state, { job }) => state.unpack(job),
  cancel: (state, { job, isEnforced }) => cancel(state, job, isEnforced),
  replace: onReplace,
  clear: onClear,
  close: onClose,
  dispatch: (state, { isUrgent }) => {
    dispatch(state, isUrgent);
    scheduleTick(state);
  },
  vacate: (state, { job }) => job.state === "hosting" && state.settle(job, "done"),
  resolved: onResolved,
  fetched: (state, { job }) => job.state === "fetching" && state.transition(job, "ready"),
  inputLost: onInputLost,
  postpone: onPostpone,
  resume: onResume,
  unqueue: (state, { worker }) => recallQueued(state, worker),
  timer: onTimer,
  tick,
  ready: onReady,
  started: (state, { worker, job }) => advance(state, worker, job, "running"),
  finished: onFinished,
  reported: onReported,
  blocked: onBlocked,
  paused: onPaused,
  threadBlocked: (state, { worker, isBlocked }) => {
    worker.isThreadBlocked = isBlocked;
    if (isBlocked) recallQueued(state, worker);
  },
  full: (_, { worker, isFull }) => {
    worker.isFull = isFull;
  },
  retire: (state, { worker }) => retire(state, worker),
  answered: (_, { worker }) => {
    worker.openProbes--;
    worker.killAt = Number.POSITIVE_INFINITY;
  },
  recalled: onRecalled,
  inspected: onInspected,
  exited: onExited,
  refused: onRefused,
  sendAway: (state, { job }) => (job.state === "ready" || job.state === "throttled") && state.transition(job, "away"),
  recall: onRecall,
  release: onRelease,
  returned: onReturned,
  finishedAway: (state, { job, hasFailed }) => isAway(job.state) && state.settle(job, hasFailed ? "failed" : "done"),
  failedAway: onFailedAway,
  lost: onLost,
};

function onSubmit(state: State, { job, isAway, mayPack }: EventOf<"submit">): void {
  if (isAway) state.transition(job, "away");
  else if (!(mayPack && state.pack(job))) enqueue(state, job, false);
  if (state.isClosed) state.settle(job, "cancelled", "closed");
}

// Queues a job for a worker, or first waits for the arguments that it lists as `needs`.
function enqueue(state: State, job: Job, isFirst: boolean): void {
  if (job.call.needs === undefined && !job.isPostponed) {
    state.transition(job, "ready", isFirst);
  } else {
    state.transition(job, "waiting");
    if (!job.isPostponed) state.effects.push({ type: "resolve", job });
  }
}

function onPostpone(state: State, { job }: EventOf<"postpone">): void {
  if (job.state === "ready" || job.state === "throttled") state.transition(job, "waiting");
  job.isPostponed = job.state === "waiting" || job.state === "away";
}

function onResume(state: State, { job, isPreferred }: EventOf<"resume">): void {
  if (!job.isPostponed) return;
  job.isPostponed = false;
  job.isPreferred = isPreferred;
  if (job.state !== "waiting") return;
  if (job.call.needs === undefined) state.transition(job, "ready");
  else state.effects.push({ type: "resolve", job });
}

function onResolved(state: State, { job, inputs, byteLimit }: EventOf<"resolved">): void {
  if (job.state !== "waiting" || job.isPostponed) return;
  job.inputs = inputs;
  if (inputs.length > 0) state.bytes.limit = byteLimit;
  state.transition(job, inputs.length > 0 ? "throttled" : "ready", job.retries > 0);
}

function onInputLost(state: State, { job }: EventOf<"inputLost">): void {
  if (job.inputs.length === 0) return;
  if (isOnWorker(job.state)) {
    state.releaseInputs(job);
  } else {
    state.transition(job, "waiting");
    state.effects.push({ type: "resolve", job });
  }
}

function onReplace(state: State, { rests }: EventOf<"replace">): void {
  if (rests && !state.config.isInline) state.minWorkers = 0;
  for (const worker of state.workers.values()) retire(state, worker);
}

function onClear(state: State): void {
  const busy = [...state.workers.values()].filter(({ jobs, phase }) => jobs.size > 0 && phase !== "stopping");
  // The host stops its actors, and that ends their jobs.
  const hasActor = (job: Job) => job.state === "hosting" || (job.call.actor !== undefined && !job.call.isGuest);
  for (const job of state.jobs.values()) if (!hasActor(job)) state.settle(job, "cancelled", "closed");
  if (state.config.isInline) return;
  state.minWorkers = 0;
  for (const worker of busy) stop(state, worker);
}

function onClose(state: State): void {
  state.isClosed = true;
  onClear(state);
  for (const worker of state.workers.values()) if (worker.phase !== "stopping") stop(state, worker);
}

// What a job's timer means depends on its state, because every transition clears the timer.
function onTimer(state: State, { job }: EventOf<"timer">): void {
  if (job.timerAt === undefined) return;
  job.timerAt = undefined;
  if (job.state === "delayed" && state.config.isNode && !job.call.isGuest) {
    state.transition(job, "away");
    state.effects.push({ type: "retry", job });
  } else if (job.state === "delayed") {
    enqueue(state, job, true);
  } else if (isCancelled(job)) {
    cancel(state, job, false);
  } else {
    job.cancelReason = job.state === "importing" ? "import" : "timeout";
    cancel(state, job, true);
  }
}

function onReady(state: State, { worker }: EventOf<"ready">): void {
  state.failedStarts = 0;
  state.stall = undefined;
  worker.since = state.now;
  if (worker.phase === "starting") worker.phase = "ready";
}

function onFinished(state: State, { worker, job, outcome }: EventOf<"finished">): void {
  if (job.worker !== worker.id) return;
  if (outcome === "done" || outcome === "failed") state.settle(job, outcome);
  else if (outcome === "cancelled" || isCancelled(job)) settleCancelled(state, job);
  else delay(state, job);
}

function delay(state: State, job: Job): void {
  job.isPostponed = false;
  state.transition(job, "delayed");
  state.setTimer(job, retryDelay(job.call.options, job.retries++, state.config.random()));
  if (job.call.isGuest && state.config.isNode) state.effects.push({ type: "retry", job });
}

// Fails a job that this pool cannot start. In a cluster, another node may be able to.
function failToStart(state: State, job: Job, cause: Cause, worker: Worker | undefined): void {
  // The job already awaits a retry, which may run on another node.
  if (state.config.isNode && job.state === "delayed") return;
  if (!state.config.isNode || isCancelled(job) || !mayRunAgain(job, false)) {
    state.settle(job, "failed", cause, worker);
    return;
  }
  if (!isOnWorker(job.state)) state.transition(job, "away");
  delay(state, job);
}

function onReported(state: State, { worker, count, ms, rss }: EventOf<"reported">): void {
  worker.finishedCount += count;
  worker.since = state.now;
  worker.rss = rss;
  if (!state.config.isInline) worker.ahead = aheadAfter(worker.ahead, count, ms);
  worker.taskMs = ms / count;
  if (rss > state.config.maxMemory) retire(state, worker);
  if (worker.phase === "condemned") inspect(state, worker);
}

// Recalls the queued jobs that may not share the worker with its blocked tasks.
function onBlocked(state: State, { worker, count, isVacant = false }: EventOf<"blocked">): void {
  worker.reportedBlocked = count;
  worker.isVacant = isVacant;
  if (count === 0 || state.config.isInline) return;
  if (worker.isolated > 0) recallQueued(state, worker);
  else if (!isVacant) recallQueued(state, worker, [...worker.jobs.values().filter(({ isShared }) => !isShared)]);
}

// The worker measures the time, because its reports arrive late while the loop blocks this thread.
function onPaused(state: State, { worker, job, ranMs }: EventOf<"paused">): void {
  const { timeoutMs } = job.call.options;
  if (timeoutMs === undefined) return;
  advance(state, worker, job, "running");
  if (job.worker !== worker.id || job.state !== "running") return;
  state.setTimer(job, ranMs === undefined ? undefined : Math.max(0, timeoutMs - ranMs));
}

function onRecalled(state: State, { worker, jobs }: EventOf<"recalled">): void {
  // Requeue in reverse, so that the jobs end up at the front in their original order.
  for (const job of jobs.toReversed()) {
    if (job.worker !== worker.id) continue;
    worker.tasksLeft++;
    if (isCancelled(job)) settleCancelled(state, job);
    else state.transition(job, "ready", true);
  }
}

function onInspected(state: State, event: EventOf<"inspected">): void {
  const { worker, jobs, running, finished, importing } = event;
  const started = new Set([...running, ...finished]);
  for (const job of jobs)
    advance(
      state,
      worker,
      job,
      started.has(job) ? "running" : job.call.module === importing ? "importing" : "assigned",
    );
  const inspected = new Set(jobs);
  if (worker.jobs.values().every(job => inspected.has(job))) enforce(state, worker, event);
}

function advance(state: State, worker: Worker, job: Job, to: "assigned" | "importing" | "running"): void {
  if (job.worker !== worker.id || !isUnconfirmed(job.state) || to === job.state) return;
  state.transition(job, to);
  const { timeoutMs } = job.call.options;
  // The clock starts with the function. An import has a limit of its own, so that it cannot hang the job.
  if (timeoutMs !== undefined && to !== "assigned")
    state.setTimer(job, to === "running" ? timeoutMs : Math.max(timeoutMs, state.config.importMs));
}

function onExited(state: State, { worker, running, finished, importing, spent }: EventOf<"exited">): void {
  const { phase } = worker;
  worker.phase = "stopping";
  for (const job of finished) if (job.worker === worker.id) state.settle(job, "done");
  if (importing !== undefined && phase !== "stopping") onDiedImporting(state, worker, importing);
  const started = new Set(running);
  // The scheduler stops a worker that still has uncancelled jobs only if the worker's thread is stuck.
  const cause = phase === "stopping" ? "stuck" : "died";
  for (const job of [...worker.jobs.values()].reverse()) {
    if (job.worker !== worker.id) continue;
    if (isCancelled(job)) {
      job.isEnforced = true;
      settleCancelled(state, job);
    } else if (job.state !== "running" && !started.has(job) && job.deaths++ < MAX_DEATHS) {
      state.transition(job, "ready", true);
    } else {
      job.crashes++;
      if (cause === "died") job.isSuspect ||= started.size > 1;
      else if (job.call.options.retries > 0 && job.excused < MAX_DEATHS) job.excused++;
      if (mayRunAgain(job, spent.includes(job))) delay(state, job);
      else state.settle(job, "failed", cause);
    }
  }
  state.workers.delete(worker.id);
  if (phase === "starting") onFailedStart(state, worker);
}

// A module that crashes on import would kill one worker after another, so each death counts against all its jobs.
function onDiedImporting(state: State, worker: Worker, module: string): void {
  for (const leader of state.leaders) state.unpack(leader);
  for (const job of state.jobs.values()) {
    if (job.call.module !== module || (job.worker !== worker.id && !isQueuedHere(job))) continue;
    // The death may have had another cause, and the job has not started, so any job gets a second chance.
    const { idempotent, retries } = job.call.options;
    if (job.failedImports++ >= Math.max(1, idempotent ? retries : 0)) failToStart(state, job, "diedImporting", worker);
  }
}

function mayRunAgain(job: Job, isSpent: boolean): boolean {
  return job.call.options.idempotent && job.hasRetriesLeft && !isSpent;
}

function onFailedStart(state: State, worker: Worker): void {
  state.failedStarts++;
  if (state.workers.values().some(({ phase }) => phase === "ready")) {
    // An immediate retry would probably fail too, and other workers can run the jobs.
    state.spawnAt = Math.max(state.spawnAt, state.now + WORKER_START_RETRY_MS);
  } else if (state.failedStarts >= MAX_FAILED_STARTS * state.config.slots) {
    giveUp(state, "noWorkers", worker);
  }
}

function onRefused(state: State, { worker, failure }: EventOf<"refused">): void {
  state.workers.delete(worker.id);
  // The running workers would import the same incompatible copy of the package.
  for (const other of state.workers.values()) retire(state, other);
  giveUp(state, failure);
}

// Fails the queued jobs, and starts no worker until another job is queued.
function giveUp(state: State, cause: Cause, worker?: Worker): void {
  state.spawnAt = Number.POSITIVE_INFINITY;
  for (const job of state.jobs.values()) if (isQueuedHere(job)) failToStart(state, job, cause, worker);
}

function isQueuedHere({ state }: Job): boolean {
  return !isOnWorker(state) && !isAway(state) && state !== "hosting";
}

function onRecall(state: State, { jobs }: EventOf<"recall">): void {
  const unconfirmed = jobs.filter(job => isUnconfirmed(job.state));
  for (const [id, jobs] of Map.groupBy(unconfirmed, job => job.worker))
    state.effects.push({ type: "recall", worker: state.workers.get(id)!, jobs, isForced: true });
}

function onRelease(state: State, { job }: EventOf<"release">): void {
  if (isFinal(job.state) || !isQueuedHere(job)) return;
  state.transition(job, "away");
  state.settle(job, "cancelled");
}

function onReturned(state: State, { job, isFirst, failure }: EventOf<"returned">): void {
  if (job.state === "withdrawing") settleCancelled(state, job);
  else if (job.state !== "away") return;
  else if (failure !== undefined) state.settle(job, "failed", failure);
  else enqueue(state, job, isFirst);
}

function onFailedAway(state: State, { job }: EventOf<"failedAway">): void {
  if (job.state === "withdrawing") settleCancelled(state, job);
  else if (job.state === "away") delay(state, job);
}

function onLost(state: State, { job, isSpent, failure }: EventOf<"lost">): void {
  if (job.state === "withdrawing") settleCancelled(state, job);
  if (job.state !== "away") return;
  if (!mayRunAgain(job, isSpent)) {
    state.settle(job, "failed", failure);
    return;
  }
  // No backoff, because noticing the loss of a node has already taken seconds.
  job.retries++;
  state.transition(job, "away");
}
