/** Decides where a task waits: in the local scheduler, in a group, or parked until a node is available. */

import type { JobFailure } from "../../../tasks/state-machine/events.ts";
import type { Job } from "../../../tasks/state-machine/job.ts";
import { type ActorShare, blockersOf } from "../../../tasks/state-machine/resources.ts";
import { PARKED_TASK_TIMEOUT_MS } from "../../timeouts.ts";
import { isSilent } from "./dialogs.ts";
import type { Member, Requirements } from "./events.ts";
import { RequirementGroup, type State, surplusName, type Task } from "./state.ts";

/** An error message explains at most this many nodes. */
const MAX_EXPLAINED_NODES = 3;

/** Whether a node has enough workers and resources in total. */
export function fits(node: Pick<Member, "workers" | "resources">, { cpus = 1, resources }: Requirements): boolean {
  // Even a task that takes no slot needs a worker.
  if (Math.max(1, cpus) > node.workers) return false;
  return resources === undefined || Object.entries(resources).every(([name, n]) => n <= (node.resources[name] ?? 0));
}

/** The actors that leave a node too little for a job. */
function blockersOn(member: Member | undefined, { call }: Job): ActorShare[] {
  return member?.actors ? blockersOf(call.options, { ...member, cpus: member.workers }, member.actors) : [];
}

/** Describes the actors in a job's way, if there are some on each node that it is offered to. */
export function remoteBlockersOf(state: State, job: Job): string[] {
  const labelsOn = (node: string) =>
    blockersOn(state.members.get(node), job).map(({ label }) => `${label} on node ${state.nameOf(node)}`);
  const labels = state.tasks.get(job)?.group?.nodes.map(labelsOn) ?? [];
  return labels.some(({ length }) => length === 0) ? [] : labels.flat();
}

export function canRunHere({ scheduler, resources }: State, { call }: Job): boolean {
  return !call.lacksCode && fits({ workers: scheduler.config.slots, resources }, call.options);
}

/** Whether a job of this node may run on any node that fits. */
export function isUnpinned({ unpinned }: State, job: Job): boolean {
  return !job.call.isGuest && (job.call.near === undefined || unpinned.has(job));
}

/** Whether a job may leave the queue of a busy node. One that needs neither a slot nor a resource never waits there. */
export function isMovable(state: State, job: Job): boolean {
  return isUnpinned(state, job) && (job.cpus > 0 || job.call.options.resources !== undefined);
}

/** Whether a node reads its streams and answers. */
export function isAvailable(state: State, { id, isActive, problem }: Member): boolean {
  return isActive && problem === undefined && state.isOnline && !isSilent(state, id);
}

/** Whether a node may be granted the job now. */
export function canTake(state: State, member: Member | undefined, job: Job): member is Member {
  if (member === undefined || avoids(state, job, member.id)) return false;
  return isAvailable(state, member) && isCapable(state, member, job);
}

function avoids({ failures, now }: State, job: Job, node: string): boolean {
  return job.retries > 0 && failures.get(job)?.avoids(node, now) === true;
}

function isCapable(state: State, member: Member, job: Job): boolean {
  return fits(member, job.call.options) && obstacleOf(state, member, job) === undefined;
}

// Why waiting for a node is pointless, whatever its resources.
function obstacleOf(state: State, { id, problem, isActive }: Member, { call }: Job): string | undefined {
  // This node lacks the source of a module that it runs from another node's bundle.
  if (call.file !== undefined) return "the task's module is a bundle from another node, which cannot be passed on";
  if (state.problem !== undefined) return `this node exchanges no tasks, because ${state.problem}`;
  if (isActive && isSilent(state, id, state.config.lostMs)) return "it and this node cannot reach each other";
  return problem ?? state.refusals.get(codeOf(call))?.get(id)?.why;
}

/** Identifies the code that a call needs. A node that refuses one version of a module may have another. */
export function codeOf({ module, version }: Job["call"]): string {
  return version === undefined ? module : `${module} ${version}`;
}

/** Moves a task to where it should wait now. `isFirst` queues it at the front. */
export function route(state: State, task: Task, isFirst = false): void {
  const { job } = task;
  const { options, near } = job.call;
  const preferred = state.members.get(task.preferred);
  const fitsHere = canRunHere(state, job);
  if (near !== undefined && !(preferred === undefined ? fitsHere : fits(preferred, options))) state.unpinned.add(job);
  const failures = state.failures.get(job);
  if (failures !== undefined) {
    const others = [...state.members.values()].filter(one => isAvailable(state, one) && isCapable(state, one, job));
    // A retry does not wait for a better node that actors occupy.
    const nodes = others.filter(one => blockersOn(one, job).length === 0).map(({ id }) => id);
    failures.choose(job, fitsHere && !state.scheduler.isCrowdedOut(options) ? [...nodes, state.config.node] : nodes);
  }
  if (job.state !== "away") {
    giveToScheduler(state, task);
  } else if (canTake(state, preferred, job)) {
    state.transition(task, "offered", groupFor(state, job, [preferred.id], isMovable(state, job)), isFirst);
  } else if (fitsHere && !avoids(state, job, state.config.node)) {
    giveToScheduler(state, task);
  } else {
    const nodes = [...state.members.values()].filter(member => canTake(state, member, job)).map(({ id }) => id);
    if (nodes.length > 0) state.transition(task, "offered", groupFor(state, job, nodes, false), isFirst);
    else park(state, task);
  }
  if (task.group !== undefined && failures !== undefined && failures.until > state.now)
    task.group.rerouteAt = Math.min(task.group.rerouteAt, failures.until);
}

/** Routes all waiting tasks again in their order, after the choice of nodes has changed. */
export function reroute(state: State): void {
  for (const group of state.groups.values()) {
    group.rerouteAt = Number.POSITIVE_INFINITY;
    for (const job of [...group.jobs.jobs()]) state.transition(state.tasks.get(job)!, "parked");
  }
  routeParked(state);
}

export function routeParked(state: State): void {
  const tasks = [...state.parked].sort((a, b) => a.job.number - b.job.number);
  for (const task of tasks) if (!task.wasReady) route(state, task);
  // Each of these goes to the front of the scheduler's queue.
  for (const task of tasks.reverse()) if (task.wasReady) route(state, task);
}

/** Lets the local scheduler run the task, or end it if it is cancelled or has a `failure`. */
export function giveToScheduler(state: State, task: Task, failure?: JobFailure): void {
  state.transition(task, "gone");
  const { job, wasReady: isFirst } = task;
  state.effects.push({ type: "schedule", event: { type: "returned", job, isFirst, failure } });
}

function groupFor(state: State, job: Job, nodes: readonly string[], mayMove: boolean): RequirementGroup {
  const name = `${nodes.length === 1 ? nodes[0] : Bun.hash(nodes.join())} ${mayMove} ${surplusName(job)}`;
  return (
    state.groups.get(name) ??
    state.groups.getOrInsert(name, new RequirementGroup(name, requirementsOf(job), nodes, mayMove))
  );
}

export function requirementsOf({ call: { options } }: Job): Requirements {
  const { cpus, resources } = options;
  return { ...(cpus !== undefined && { cpus }), ...(resources !== undefined && { resources }) };
}

// Lets a task wait for a node that should come back or join, or fails it if there is none or it has waited too long.
function park(state: State, task: Task): void {
  const { job } = task;
  const { timeoutMs = Number.POSITIVE_INFINITY } = job.call.options;
  // The node that an actor has lost may be rebooting, and then joins under a new ID.
  const rebootMs = job.call.actor?.plan.usedRestarts ? PARKED_TASK_TIMEOUT_MS : 0;
  if (state.now - task.since < Math.min(timeoutMs, Math.max(rebootMs, state.config.scaleUpMs ?? 0))) {
    state.transition(task, "parked");
    return;
  }
  const awaited = state.members.values().find(member => isCapable(state, member, job));
  if (awaited === undefined && (state.problem !== undefined || isListComplete(state, task))) {
    giveToScheduler(state, task, {
      kind: job.call.lacksCode ? "version" : "task",
      message: noNodeFor(state, job),
      pid: 0,
    });
    return;
  }
  state.transition(task, "parked");
  const limitMs = Math.min(timeoutMs, PARKED_TASK_TIMEOUT_MS);
  if (state.now - task.since < limitMs || (awaited === undefined && state.isUp && state.isListing)) return;
  const what = state.isUp && awaited !== undefined ? `node ${awaited.name}` : "the cluster directory";
  const message = `task "${job.call.task}" needs ${needsOf(job)}, and waited ${limitMs} ms for ${what} to come back`;
  giveToScheduler(state, task, { kind: limitMs === timeoutMs ? "cancelled" : "node", message, pid: 0 });
}

// Whether every node that had joined when the task was submitted is a member. Asks for a newer list if necessary.
function isListComplete(state: State, { since }: Task): boolean {
  if (!state.isUp || state.now < state.settledAt) return false;
  if (state.listedAt >= since) return true;
  if (!state.isListing) state.effects.push({ type: "list", time: state.now });
  state.isListing = true;
  return false;
}

function noNodeFor(state: State, job: Job): string {
  const { options } = job.call;
  const needs = `${job.call.actor ? "Actor" : "Task"} "${job.call.task}" needs ${needsOf(job)}`;
  const reasons = [...state.members.values()]
    .filter(({ workers, resources }) => fits({ workers: workers || 1, resources }, options))
    .slice(0, MAX_EXPLAINED_NODES)
    .map(member => `Node ${member.name} cannot run it: ${obstacleOf(state, member, job)}.`);
  if (reasons.length > 0) return `${reasons.join(" ")} ${needs}, which no other live node has.`;
  const advice = "Check `plasmid nodes`: a node drops off that list when it stops or cannot reach the directory.";
  return `${needs}, which no live node has. ${advice}`;
}

/** Describes what a job is waiting for after it has entered the cluster's queue and before it is granted to a node. */
export function awaitedBy(state: State, job: Job): string {
  const task = state.tasks.get(job);
  if (task === undefined || task.state === "locating") return "its arguments";
  const needs = needsOf(job) || "a worker";
  if (task.group === undefined) return `a node that has ${needs}`;
  const { nodes } = task.group;
  return `${needs} to be free on ${nodes.length === 1 ? `node ${state.nameOf(nodes[0]!)}` : "another node"}`;
}

function needsOf({ call }: Job): string {
  const { cpus = 1, resources = {} } = call.options;
  const amounts = Object.entries(resources).map(([name, amount]) => `${amount} of "${name}"`);
  const code = call.lacksCode ? [`version ${call.version?.slice(-12)} of ${call.module}`] : [];
  return [...code, ...(cpus > 1 ? [`${cpus} workers`] : []), ...amounts].join(" and ");
}
