/** Checks that nothing which is due takes longer than a few messages, while the cluster has no fault to recover from. */

import { ARGUMENT_ARRIVAL_MS, OFFER_TTL_MS, PREFETCH_HOLD_MS } from "../../../src/cluster/timeouts.ts";
import { isCancelled } from "../../../src/tasks/state-machine/cancel.ts";
import { isOnWorker, type Job } from "../../../src/tasks/state-machine/job.ts";
import { check } from "../../tasks/simulator/pool.ts";
import type { ServerCall } from "./call.ts";
import type { Cluster } from "./cluster.ts";
import type { Node } from "./node.ts";
import { bestFor, lacksBytes, transferMsOf } from "./placement.ts";
import type { Server } from "./server.ts";
import type { Task } from "./task.ts";

const INTERVAL_MS = 15;

/** The time that an offer may spend with each node, and the number of messages that it may take to get a task to another. */
const REACTION_MS = 25;
const MAX_HOPS = 16;

/** The time in which a message reaches the process of an actor, and that exits. */
const ACTOR_EXIT_MS = 40;

/** A state that must not last, and how much longer than usual it may. */
type Delay = readonly [complaint: string, extraMs?: number | undefined];

export class Progress {
  readonly #cluster: Cluster;
  /** Since when each delay has lasted. */
  #delays = new Map<string, number>();
  #checkedAt = 0;
  #changedAt = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Call it before anything changes. */
  check(): void {
    const { clock, calmAt, nodes, scenario } = this.#cluster;
    const { now } = clock;
    const changedAt = this.#changedAt;
    this.#changedAt = now;
    if (now < calmAt || now < this.#checkedAt + INTERVAL_MS) return;
    this.#checkedAt = now;
    const servers = nodes.map(({ server }) => server).filter(({ isAlive }) => isAlive);
    const limitMs = REACTION_MS * nodes.length + MAX_HOPS * 3 * scenario.latencyMs;
    const delays = new Map<string, number>();
    for (const server of servers) {
      for (const [complaint, extraMs = 0] of delaysOn(server, servers)) {
        const since = Math.max(calmAt, this.#delays.get(complaint) ?? changedAt);
        check(now - since <= limitMs + extraMs, () => `${complaint}, from ${since.toFixed(1)} ms on`);
        delays.set(complaint, since);
      }
    }
    this.#delays = delays;
  }
}

function delaysOn(server: Server, servers: readonly Server[]): Delay[] {
  const { node, state, queue } = server;
  const delays: Delay[] = [];
  for (const job of state.jobs.values()) {
    const call = server.callOf(job);
    if (job.node !== undefined) delays.push(...delaysOfGrant(call));
    else if (job.state === "withdrawing") delays.push([`not cancelled: ${call.task.name}`]);
    else if (call.isVoid && !isCancelled(job))
      delays.push([`not stopped: ${call.task.name} on ${node.id}`, call.host && ACTOR_EXIT_MS]);
    else if (queue.state.tasks.get(job)?.state === "locating" && isQueued(call) && queue.heldMsOf(call) <= 0)
      delays.push([`not routed: ${call.task.name}`]);
    else if (isQueued(call)) delays.push(...idleNodesFor(call, server, servers));
  }
  for (const call of queue.guests.values()) delays.push(...delaysOfGuest(call, server));
  for (const { actor, guest } of server.actors)
    for (const call of guest === undefined ? actor.dueCalls() : [])
      delays.push([`not started: ${call}`, ACTOR_EXIT_MS]);
  if (queue.streams.posted.size > 0 && !state.jobs.values().some(job => isQueued(server.callOf(job))))
    delays.push([`left behind on ${node.id}: offers`]);
  for (const { owner, number } of queue.clients.keys()) {
    const home = server.cluster.nodeOf(owner);
    if (home.server.exited.has(number) && !queue.guests.keys().some(({ client }) => client.owner === owner))
      delays.push([`left behind on ${node.id}: client ${number} of ${owner}`]);
  }
  return delays;
}

/** Call it when no task has started or ended for seconds. Returns whether a job waits, which actors must explain. */
export function checkStarvation({ nodes }: Cluster): boolean {
  const servers = nodes.map(({ server }) => server).filter(({ isAlive }) => isAlive);
  const queued = servers
    .flatMap(server => [...server.state.jobs.values()].map(job => server.callOf(job)))
    .filter(isQueued);
  for (const { task, job } of queued) {
    const fits = ({ server, server: { state, queue } }: Node) =>
      state.usedSlots + job.cpus <= queue.state.slots && state.resources.fits(job) && !waitsForDeadNode(server);
    const node = bestFor(task).find(fits);
    check(node === undefined || waitsForUnknown(task), () => `starved: ${task.name} fits on ${node!.id}`);
  }
  return queued.length > 0;
}

// A request to a dead node takes seconds to time out, and its inputs use up the limit on bytes until then.
function waitsForDeadNode(server: Server): boolean {
  const isOnDeadNode = (need: Task) => need.home.entryOf(need).at?.server.isAlive === false;
  return lacksBytes(server) && server.results.fetching.values().some(isOnDeadNode);
}

// The owner may not know that the node of the option `near`, or one that a retry waits for, cannot run the task.
function waitsForUnknown(task: Task): boolean {
  const { nodes, excused } = task.home.cluster;
  const awaited = nodes.filter((_, index) => index === task.program.near || task.runs.length > 0);
  const isUnknown = (node: Node) => task.fits(node) || node.setup.defect === "noWorkers" || excused.has(node);
  return awaited.some(node => !task.canRunOn(node) && isUnknown(node));
}

function isQueued({ job, readyAt, guest }: ServerCall): boolean {
  if (job.state === "away") return job.node === undefined && readyAt < Infinity;
  return job.state === "ready" || (job.state === "throttled" && guest === undefined);
}

function* idleNodesFor(call: ServerCall, server: Server, servers: readonly Server[]): Generator<Delay> {
  const { task, job, guest } = call;
  // A task that has failed to move stays where it is, and so does a guest that is being retried.
  if (task.interruptedAt >= 0 || (guest !== undefined && job.retries > 0)) return;
  if (waitsForUnknown(task)) return;
  // A wide guest waits for the slots that are being kept free for it.
  if (guest !== undefined && job.cpus > 1) return;
  const heldMs = server.queue.heldMsOf(call);
  const holdMs = PREFETCH_HOLD_MS * 2 ** (task.grants - 1);
  // It may wait for the time of a transfer at the node with its arguments, and again at its own.
  const transferMs = 2 * transferMsOf(task) + (guest === undefined ? 0 : PREFETCH_HOLD_MS + holdMs);
  // A node that has said that it is busy reports its actors only with the next offer.
  const extraMs = transferMs + (task.wasCrowdedOut ? OFFER_TTL_MS : 0);
  for (const other of heldMs > 0 ? [] : servers)
    if (hasRoomFor(other, job) && bestFor(task).includes(other.node))
      yield [
        `idle: ${other.node.id} after ${other.starts} tasks, while ${task.name} waits on ${server.node.id}`,
        extraMs,
      ];
}

// Whether a node could start the job now, and has nothing else to do.
function hasRoomFor(server: Server, job: Job): boolean {
  const { state, queue, now } = server;
  if (state.usedSlots + job.cpus > queue.state.slots || !state.resources.fits(job)) return false;
  const isNext = (other: Job) =>
    other.state === "fetching" ||
    (other.state === "ready" && state.resources.fits(other) && other.cpus <= queue.state.slots - state.actorSlots);
  // A guest has a right to its resources, and for a while to a slot.
  const isExpected = ({ job: other, queuedAt, program }: ServerCall) =>
    !(isOnWorker(other?.state ?? "new") || other?.state === "hosting") &&
    (now - queuedAt < ARGUMENT_ARRIVAL_MS || (program.options.resources && job.call.options.resources));
  return !lacksBytes(server) && !state.jobs.values().some(isNext) && !queue.guests.values().some(isExpected);
}

function* delaysOfGrant({ task, job, runner, streamsOn }: ServerCall): Generator<Delay> {
  const attempt = `${task.name} on ${runner!.id}, grant ${task.grants}`;
  const guest = runner!.server.queue.guests.values().find(other => other.task === task);
  if (guest === undefined || !runner!.server.isAlive) yield [`not reported: ${attempt}`];
  else if (isCancelled(job) && !(guest.job && isCancelled(guest.job)))
    yield [`not cancelled: ${attempt}`, guest.host && ACTOR_EXIT_MS];
  else if (guest.isSpent && (streamsOn !== runner || guest.streamsOn !== runner)) yield [`not announced: ${attempt}`];
  if (task.isUndisturbed && task.unprinted.size > 0) yield [`not printed: ${[...task.unprinted]}`];
}

function* delaysOfGuest(call: ServerCall, { node, queue }: Server): Generator<Delay> {
  const { task, job, readyAt } = call;
  const attempt = `${task.name} on ${node.id}, grant ${task.grants}`;
  const owner = task.home.server;
  const isAwaited = owner.state.jobs.values().some(own => own.node === node.id && owner.callOf(own).task === task);
  if (!(isAwaited && owner.isAlive) && !task.isLeftRunning) yield [`not stopped: ${attempt}`];
  if (job === undefined && readyAt < Infinity && queue.heldMsOf(call) <= 0) yield [`not scheduled: ${attempt}`];
}
