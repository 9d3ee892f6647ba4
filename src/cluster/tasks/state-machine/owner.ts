/** The owner's side: grants each attempt of its tasks once, and handles the reports. */

import type { Job } from "../../../tasks/state-machine/job.ts";
import { MODULE_REFUSAL_TTL_MS, OFFER_POLL_MS, PREFETCH_HOLD_MS } from "../../timeouts.ts";
import { send } from "./dialogs.ts";
import type { Grant, MessageOf } from "./events.ts";
import { Failures } from "./failures.ts";
import { MAX_OFFERS, retract } from "./offers.ts";
import { MAX_BID } from "./room.ts";
import { canTake, codeOf, giveToScheduler, isMovable, isUnpinned, reroute, route } from "./routing.ts";
import { type Dialog, nodeStream, type RequirementGroup, type State, type Task } from "./state.ts";
import { surplusJobs } from "./surplus.ts";

/** A task that cannot run on its own node fails once others have been unable to fetch its arguments this often. */
const MAX_FAILED_FETCHES = 3;

function newTask(state: State, job: Job, preferred: string): Task {
  const wasReady = job.state === "ready";
  const holdMs = PREFETCH_HOLD_MS;
  return { job, state: "new", since: state.now, preferred, wasReady, holdMs, group: undefined, dialog: undefined };
}

export function submit(state: State, job: Job, node: string | undefined): void {
  if (job.state !== "away" || state.tasks.has(job)) return;
  const task = newTask(state, job, node ?? state.config.node);
  if (node !== undefined && !state.locating.has(job.owner)) {
    route(state, task);
    return;
  }
  state.transition(task, "locating");
  if (node !== undefined) locate(state, job, node);
}

/** Places a job whose retry is due. With `near`, it prefers the node where it has failed, and otherwise avoids it. */
export function retry(state: State, job: Job): void {
  if (job.state !== "away" || state.tasks.has(job)) return;
  const { node } = state.config;
  const failures = failuresOf(state, job);
  const failedOn = failures.reportedBy ?? node;
  failures.reportedBy = undefined;
  const isPinned = !isUnpinned(state, job);
  if (!isPinned) failures.count(failedOn, state.now);
  route(state, { ...newTask(state, job, isPinned ? failedOn : node), wasReady: true }, true);
}

function failuresOf({ failures }: State, job: Job): Failures {
  return failures.getOrInsertComputed(job, () => new Failures());
}

export function locate(state: State, job: Job, node: string): void {
  const task = state.tasks.get(job);
  if (task?.state !== "locating") return;
  task.preferred = node;
  for (const released of state.locating.complete(job.owner, task, state.now)) route(state, released);
}

export function cancel(state: State, job: Job): void {
  const task = state.tasks.get(job) ?? newTask(state, job, state.config.node);
  if (task.dialog === undefined) giveToScheduler(state, task);
  else send(state, task.dialog, { type: "cancel", number: job.number });
}

/** Drops a job that the scheduler has ended. With `isKept`, the node that it was granted to keeps running it. */
export function close(state: State, job: Job, isKept: boolean): void {
  const task = state.tasks.get(job);
  if (task === undefined) return;
  const { dialog } = task;
  state.transition(task, "gone");
  if (dialog === undefined) return;
  send(state, dialog, { type: "forget", number: job.number, isKept });
  if (isKept) state.effects.push({ type: "collect", job, node: dialog.node, results: undefined });
}

export function disconnect(state: State, client: number): void {
  for (const dialog of state.dialogs.values())
    if (dialog.servedClients.delete(client)) send(state, dialog, { type: "disconnect", client });
}

export function onBid(state: State, dialog: Dialog, bid: MessageOf<"claim">): void {
  const { lane: name, offer, room, isCrowdedOut } = bid;
  const surplus = state.surpluses.get(name);
  const group = surplus ?? state.groups.get(name);
  const member = state.members.get(dialog.node);
  const waiting = surplus === undefined ? group?.jobs.plainJobs() : surplusJobs(state, surplus);
  const jobs: Job[] = [];
  // An undeliverable grant would count as a lost attempt, so grant no tasks until the runner has acknowledged a batch.
  const count = dialog.isConfirmed ? Math.min(room, MAX_BID) : 0;
  let isPassedOver = false;
  for (const job of waiting?.take(2 * MAX_BID) ?? []) {
    if (jobs.length === count) break;
    if (canTake(state, member, job)) jobs.push(job);
    else isPassedOver = true;
  }
  // The node would read the next offer too, and bid in vain again.
  if (surplus !== undefined && isPassedOver && jobs.length === 0) state.surplusAt = state.now + OFFER_POLL_MS;
  const grants = jobs.map(job => grant(state, dialog, job));
  // A node whose bid is filled keeps its offer. An offer from a shared stream is reposted for the other readers.
  const isKept = jobs.length === room && group?.offers.get(offer)?.stream === nodeStream(dialog.node);
  // With more nodes than `MAX_OFFERS`, retract the offer anyway, so that another node gets one. A node whose bid was
  // filled can bid again without an offer.
  if (group !== undefined && (!isKept || (room > 0 && group.nodes.length > MAX_OFFERS))) retract(state, group, offer);
  if (group !== undefined && surplus === undefined && (dialog.isConfirmed || room === 0)) {
    group.busySince = Math.min(group.busySince, state.now);
    // Clients take turns.
    if (jobs.length > 0) group.jobs.levels[0]!.rotate(jobs[0]!.owner);
  }
  if (room > 0) send(state, dialog, { type: "grant", grants });
  else if (isCrowdedOut && group?.nodes.length === 1) unpin(state, group);
}

// Ends the preference of a group's tasks for its node, whether that came from `near` or from their arguments.
function unpin(state: State, { jobs, nodes }: RequirementGroup): void {
  const tasks = [...jobs.jobs()].map(job => state.tasks.get(job)!);
  const pinned = tasks.filter(({ job, preferred }) => preferred === nodes[0] || !isUnpinned(state, job));
  for (const task of pinned) {
    state.unpinned.add(task.job);
    task.preferred = state.config.node;
  }
  if (pinned.length > 0) reroute(state);
}

function grant(state: State, dialog: Dialog, job: Job): Grant {
  const task = state.tasks.get(job) ?? newTask(state, job, state.config.node);
  if (task.state === "new") state.effects.push({ type: "schedule", event: { type: "sendAway", job } });
  state.transition(task, "granted", dialog);
  dialog.servedClients.add(job.owner);
  const { number, owner: client, priority, call, retriesLeft } = job;
  const granted = { number, client, priority, call, holdMs: holdMsOf(state, task) };
  if (call.options.retries === 0) return granted;
  return { ...granted, usedRetries: call.options.retries - retriesLeft };
}

function holdMsOf(state: State, { job, holdMs }: Task): number | undefined {
  // A multi-slot task gets no hold limit: returning it would forfeit the slots that the runner is reserving for it.
  const ms = job.cpus === 1 && isMovable(state, job) ? holdMs : undefined;
  // A retry that is still queued must come back when it stops avoiding the nodes where it failed, so they can run it.
  const leftMs = Math.ceil((state.failures.get(job)?.until ?? 0) - state.now);
  return leftMs > 0 ? Math.min(leftMs, ms ?? leftMs) : ms;
}

export function onStreaming(state: State, { granted, node }: Dialog, { number }: MessageOf<"streaming">): void {
  const job = granted.get(number)?.job;
  if (job?.call.stream) state.effects.push({ type: "streaming", job, node });
}

export function onDone(state: State, { granted, node }: Dialog, done: MessageOf<"done">): void {
  const task = granted.get(done.number);
  if (task === undefined) return;
  const { job } = task;
  state.transition(task, "gone");
  state.effects.push(
    { type: "collect", job, node, results: done.results },
    { type: "schedule", event: { type: "finishedAway", job, hasFailed: done.hasFailed } },
  );
}

export function onReturn(state: State, dialog: Dialog, { numbers, reason, detail }: MessageOf<"return">): void {
  const name = state.nameOf(dialog.node);
  for (const number of numbers.toReversed()) {
    const task = dialog.granted.get(number);
    if (task === undefined) continue;
    const { options } = task.job.call;
    if (reason === "refused") {
      const refusal = { why: detail, until: state.now + MODULE_REFUSAL_TTL_MS };
      state.refusals.getOrInsert(codeOf(task.job.call), new Map()).set(dialog.node, refusal);
      state.transition(task, "parked");
    } else if (reason === "unfetched") {
      onUnfetched(state, task, `node ${name} could not fetch the arguments of task "${task.job.call.task}": ${detail}`);
    } else if (reason === "failed") {
      onFailed(state, task, dialog.node);
    } else if (reason === "lost") {
      lose(state, task, `node ${name} could not fetch the arguments (${detail})`);
    } else if (reason === "interrupted" && (!options.idempotent || task.job.call.stream)) {
      lose(state, task, `node ${name} was stopped`);
    } else {
      const grantedAt = task.since;
      if (state.now - grantedAt >= task.holdMs) task.holdMs *= 2;
      route(state, task, true);
      // The time at the busy node counts towards the wait before the task moves away from its arguments.
      if (task.group !== undefined) task.group.busySince = Math.min(task.group.busySince, grantedAt);
    }
  }
  if (reason === "refused") reroute(state);
}

// The scheduler waits out the delay, and then asks for the retry to be placed.
function onFailed(state: State, task: Task, node: string): void {
  const { job } = task;
  failuresOf(state, job).reportedBy = node;
  state.transition(task, "gone");
  state.effects.push({ type: "schedule", event: { type: "failedAway", job } });
}

// The task has not started, so it uses no retry. It prefers this node, whose worker can report a lost argument.
function onUnfetched(state: State, task: Task, message: string): void {
  const count = (state.failedFetches.get(task.job) ?? 0) + 1;
  state.failedFetches.set(task.job, count);
  task.preferred = state.config.node;
  if (count < MAX_FAILED_FETCHES) route(state, task, true);
  else giveToScheduler(state, task, { kind: "node", message, pid: 0 });
}

/** Gives up an attempt that may have started. The scheduler decides whether there is another one. */
export function lose(state: State, task: Task, why: string): void {
  const { job } = task;
  const node = task.dialog && state.nameOf(task.dialog.node);
  const outbox = job.call.actor === undefined ? [] : task.dialog!.outbox;
  const unsent = outbox.flatMap(one => (one.type === "command" && one.number === job.number ? [one.body] : []));
  state.transition(task, "gone");
  const message = job.call.actor === undefined ? `${why} while it ran task "${job.call.task}"` : why;
  const failure = { kind: "died", message, pid: 0, node } as const;
  state.effects.push({ type: "lose", job, failure, unsent });
}

/** Ends the tasks on a silent node that are cancelled or past their timeout, which that node would otherwise enforce. */
export function expireGrants(state: State, dialog: Dialog): void {
  for (const task of dialog.granted.values()) {
    const { number, call } = task.job;
    const { timeoutMs = Number.POSITIVE_INFINITY } = call.options;
    if (task.job.state === "away" && dialog.silentMs! < timeoutMs) continue;
    send(state, dialog, { type: "forget", number, isKept: false });
    const why = `node ${state.nameOf(dialog.node)} has not answered for longer than its timeout of ${timeoutMs} ms`;
    const failure = { kind: "cancelled", message: `task "${call.task}" was cancelled: ${why}`, pid: 0 } as const;
    // The node has probably died, so an idempotent task gets another attempt.
    state.transition(task, "gone");
    state.effects.push({ type: "lose", job: task.job, failure });
  }
}

export function expireRefusals({ refusals, now }: State): void {
  for (const [code, byNode] of refusals) {
    for (const [node, { until }] of byNode) if (until <= now) byNode.delete(node);
    if (byNode.size === 0) refusals.delete(code);
  }
}
