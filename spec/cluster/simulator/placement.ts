/** Checks where tasks run and in which order, while the cluster has no fault to recover from. */

import type { Requirements } from "../../../src/cluster/tasks/state-machine/events.ts";
import { type OpenOffer, PLAIN_SURPLUS } from "../../../src/cluster/tasks/state-machine/state.ts";
import {
  ARGUMENT_ARRIVAL_MS,
  BUSY_NODE_TURN_MS,
  OFFER_POLL_MS,
  SPARE_RETRY_WAIT_MS,
} from "../../../src/cluster/timeouts.ts";
import type { Job } from "../../../src/tasks/state-machine/job.ts";
import { blockersOf } from "../../../src/tasks/state-machine/resources.ts";
import { check } from "../../tasks/simulator/pool.ts";
import type { ServerCall } from "./call.ts";
import type { Node } from "./node.ts";
import type { Server } from "./server.ts";
import type { Task } from "./task.ts";

/** The time in which a task's arguments reach another node at 100 MB/s. */
export function transferMsOf({ needs }: Task): number {
  return needs.reduce((sum, { program }) => sum + program.bytes, 0);
}

/** The nodes that may start a task now. With `near`, that is the given node if possible, and otherwise its own. */
function candidatesFor(task: Task): readonly Node[] {
  const { home, program } = task;
  const { nodes } = home.cluster;
  const capable = nodes.filter(node => task.canRunOn(node) && (node === home || node.server.takesGuests));
  const near = nodes[program.near ?? -1];
  const only = near !== undefined && task.fits(near) ? [near, home].find(node => capable.includes(node)) : undefined;
  return only === undefined || isCrowdedOut(task, only) ? capable : [only];
}

/** Whether the actors on a node hold what a task needs. */
export function isCrowdedOut({ program }: Task, { server, setup }: Node): boolean {
  const actors = [...server.state.actorJobs].filter(({ state }) => state === "hosting");
  const all = [program.options, ...actors.map(({ call }) => call.options)];
  const exceeds = (total: number, amountOf: (options: Requirements) => number | undefined) =>
    all.reduce((sum, options) => sum + (amountOf(options) ?? 0), 0) > total;
  return (
    exceeds(setup.slots, ({ cpus = 1 }) => cpus) ||
    Object.entries(setup.resources).some(([name, total]) => exceeds(total, ({ resources }) => resources?.[name]))
  );
}

/** Those of the candidates where the task has failed least often. */
export function bestFor(task: Task, runs = task.runs, candidates = candidatesFor(task)): readonly Node[] {
  const counts = candidates.map(candidate => runs.filter(({ node }) => node === candidate).length);
  return candidates.filter((_, index) => counts[index] === Math.min(...counts));
}

/** Call it when a node bids for `room` tasks. It may exceed its means only for short tasks, or to give others a turn. */
export function checkBid(server: Server, { offer, since }: OpenOffer, room: number): void {
  const { state, queue, node, now } = server;
  const fail = (why: string) => () => `greedy: ${node.id} bids for ${room} tasks of ${offer.owner}, although ${why}`;
  check(!queue.state.isDraining && queue.state.slots > 0, fail("it takes none"));
  check(!lacksBytes(server), fail("its limit on input bytes is used up"));
  if (state.workers.values().some(({ ahead }) => ahead > 1)) return;
  for (const [name, amount] of Object.entries(offer.resources ?? {})) {
    const needed = (state.resources.used.get(name) ?? 0) + room * amount;
    check(needed <= node.setup.resources[name]! + 1e-6, fail(`its "${name}" is in use`));
  }
  const { cpus = 1 } = offer;
  const isTurn =
    (offer.isStuck || (offer.lane !== PLAIN_SURPLUS && !offer.isOverflow)) && now - since >= BUSY_NODE_TURN_MS;
  check(cpus === 0 || room * cpus <= (isTurn ? node.setup.slots : unusedSlotsOf(server)), fail("it is busy"));
}

/** Call it when an owner is about to run tasks that it had offered to the node with their arguments. */
export function checkTakenBack(server: Server, jobs: readonly Job[]): void {
  const { state, queue, node } = server;
  const cpus = jobs.reduce((sum, job) => sum + job.cpus, 0);
  const lacksSpace = lacksBytes(server) || state.jobs.values().some(job => job.state === "fetching");
  const isIdle = !lacksSpace && !queue.state.isDraining && (cpus === 0 || cpus <= unusedSlotsOf(server));
  check(isIdle, () => `greedy: ${node.id} takes back ${jobs.map(({ call }) => call.task)}, although it is busy`);
}

/** Whether a job waits for the limit on input bytes, and not for an actor. */
export function lacksBytes(server: Server): boolean {
  return server.state.throttled.plainJobs().some(job => !isCrowdedOut(server.callOf(job).task, server.node));
}

// The slots that no running task, no queued task and no recent guest needs.
function unusedSlotsOf({ state, queue, node, now }: Server): number {
  let slots = node.setup.slots - state.usedSlots;
  for (const job of state.ready.jobs())
    if (state.resources.fits(job) && job.cpus <= node.setup.slots - state.actorSlots) slots -= job.cpus;
  for (const { job, queuedAt, program, hasWaited } of queue.guests.values()) {
    const isExpected = job === undefined || (job.state === "fetching" && !hasWaited);
    if (isExpected && now - queuedAt < ARGUMENT_ARRIVAL_MS) slots -= program.options.cpus ?? 1;
  }
  return slots;
}

/** Call it when an owner grants a task. */
export function checkGrant(server: Server, call: ServerCall): void {
  const { task, job, runner } = call;

  check(!task.isRead, () => `started again: ${task.name} is granted after it has yielded`);
  if (!task.isUndisturbed) return;
  for (const other of server.state.jobs.values()) {
    const rival = server.callOf(other);
    const isQueued = other.state === "ready" || (other.state === "away" && rival.readyAt < Infinity);
    if (!isQueued || other.node !== undefined || !areAlike(call, rival) || server.queue.heldMsOf(rival) > 0) continue;
    // A task that has come back goes first.
    const isEarlier = other.number < job.number && task.grants === 1 && task.runs.length === 0 && !call.wasOnWorker;
    const isFirst = other.priority > job.priority || (other.priority === job.priority && isEarlier);
    check(!isFirst, () => `out of order: ${task.name} goes to ${runner!.id} before ${rival.task.name}`);
  }
}

/** Call it when a task has been located and is routed, or has arrived and is passed to the scheduler. */
export function checkRelease(server: Server, call: ServerCall): void {
  const { task } = call;
  const isRepeated = call.guest === undefined && (task.grants > 0 || call.wasOnWorker);
  const isHeld = (!isRepeated && server.queue.heldMsOf(call) > 0) || call.readyAt === Infinity;
  check(!isHeld || task.isLeftRunning, () => `out of order: ${task.name} overtakes a task on ${server.node.id}`);
}

/** Call it when the function of a task starts. */
export function checkPlace(server: Server, { task }: ServerCall): void {
  const { node } = server;
  if (!task.isUndisturbed || task.resubmissions > 0) return;
  for (const other of node.cluster.nodes)
    if (other.server.state.actorJobs.size > 0 && isCrowdedOut(task, other)) task.crowdedNodes.add(other);
  // The owner learns only with its next renewal that an actor has stopped.
  for (const { id, workers: cpus, resources, actors = [] } of task.home.server.queue.state.members.values())
    if (blockersOf(task.program.options, { cpus, resources }, actors).length > 0)
      task.crowdedNodes.add(node.cluster.nodeOf(id));
  const earlier = task.runs.slice(0, -1);
  const hasWaited = server.now - (earlier.at(-1)?.at ?? Infinity) >= SPARE_RETRY_WAIT_MS;
  // A task stays unpinned when the actors that were in its way have stopped.
  if (task.wasCrowdedOut) return;
  // A retry does not wait for a node that actors occupy.
  const open = candidatesFor(task).filter(
    other => other === node || earlier.length === 0 || !task.crowdedNodes.has(other),
  );
  const candidates = hasWaited ? open : bestFor(task, earlier, open);
  check(candidates.includes(node), () => `misplaced: attempt ${task.runs.length} of ${task.name} runs on ${node.id}`);
  if (earlier.length > 0) return;
  const { preferred, submittedAt } = task;
  if (node === preferred || !candidates.includes(preferred)) return;
  const { cpus, resources } = task.program.options;
  const mayMove = (cpus !== 0 || resources !== undefined) && preferred.server.busyAt >= submittedAt - OFFER_POLL_MS;
  check(mayMove, () => `misplaced: ${task.name} runs on ${node.id}, although ${preferred.id} is idle`);
}

// Whether two tasks of one client may run on the same nodes.
function areAlike(one: ServerCall, other: ServerCall): boolean {
  const keyOf = ({ job, guest, task, program: { module, near, needs, stalls, options } }: ServerCall) =>
    guest === undefined && job.parent === undefined && task.isUndisturbed && needs.length === 0 && !stalls
      ? JSON.stringify([
          job.owner,
          module,
          task.version,
          near,
          options.cpus,
          options.resources,
          task.runs.map(({ node }) => node.id),
        ])
      : task;
  return keyOf(one) === keyOf(other);
}
