/** Warns of actors that may wait for each other. A host sees which calls a method has made, but not which it awaits. */

import { attempt } from "../../base/attempt.ts";
import { timeouts } from "../../base/timeouts.ts";
import { idText, refAt } from "../../object/ref.ts";
import { now, startInterval, type Timeout } from "../../runtime/time/clock.ts";
import type { GatedStore } from "../../store/access.ts";
import { isPending } from "../protocol/arguments.ts";
import { withoutFingerprints } from "../protocol/definitions.ts";
import { CONSTRUCTOR_CALL, type WaitingCall } from "../protocol/messages.ts";
import type { MethodCall } from "../protocol/task-call.ts";
import type { Job } from "../state-machine/job.ts";
import { DEADLOCK_POLL_MS } from "../timeouts.ts";
import { GroupHost } from "./actor-group.ts";
import type { ActorHost } from "./actor-host.ts";
import type { Actors } from "./actors.ts";
import type { Clients } from "./clients.ts";

/** An actor's queue is searched for this many calls of other actors and tasks. */
const MAX_LISTED = 10_000;

const ADVICE = "Make one of these calls without awaiting it, or raise the actor's concurrency.";

interface Host {
  readonly actorRegistry: Actors;
  readonly clients: Clients;
  readonly scheduler: { readonly jobs: ReadonlyMap<number, Job> };
  readonly placement:
    | {
        readonly actorCalls: { readonly all: Iterable<Pick<MethodCall, "result" | "origin">> };
        waitingCalls(): Promise<WaitingCall[]>;
      }
    | undefined;
}

type Target = ActorHost | GroupHost;

const idOf = (target: Target) => (target instanceof GroupHost ? String(target.number) : target.id);
const actorsOf = (target: Target) => (target instanceof GroupHost ? target.members : [target]);
const isGuest = (target: Target) => !(target instanceof GroupHost) && target.settings.guest !== undefined;

/** Whether its calls wait on this node. The owner of an actor that runs elsewhere has only copies of them. */
const isHere = (target: Target) => target instanceof GroupHost || target.isLocal;

/** Whether a call may come from a task or an actor. */
const isNested = (target: Target, { origin }: MethodCall) => origin !== undefined || isGuest(target);

/** Lists the calls that run or wait on this node, except those that cannot be part of a cycle. */
export function waitingCalls(
  { actorRegistry: { targets }, scheduler, placement }: Host,
  store: GatedStore,
): WaitingCall[] {
  const rootOf = (number: number | undefined): Job | undefined => {
    const job = scheduler.jobs.get(number ?? 0);
    return job && (rootOf(job.parent) ?? job);
  };
  const sourceOf = ({ origin }: Pick<MethodCall, "origin">) => {
    const task = typeof origin?.source === "number" && rootOf(origin.source);
    return task ? idText(task.call.results[0]!) : origin?.source;
  };
  const local = targets.flatMap(({ queue }) => Array.from(queue.state.calls.values(), ({ request }) => request));
  // The unfinished calls by what has made them: a call of an actor, or a task, which stands for its subtasks too.
  const made = Map.groupBy([...local, ...(placement?.actorCalls.all ?? [])], sourceOf);
  function* listCalls(target: Target): Generator<WaitingCall> {
    const { queue } = target;
    const [first, actors] = [actorsOf(target)[0], actorsOf(target).map(idOf)];
    if (first === undefined) return;
    const isConstructing = first === target && !first.isRunning;
    const common = { target: idOf(target), actors, concurrency: isConstructing ? 1 : first.settings.concurrency };
    const madeBy = (number: number) =>
      [`${target.number} ${number}`, ...queue.subtasksOf(number).map(words => idText(refAt(words)))]
        .flatMap(source => made.get(source) ?? [])
        .map(({ result }) => idText(result));
    const nameOf = (method: string) => `${withoutFingerprints(first.settings.type)}.${method}`;
    if (isConstructing)
      yield { ...common, id: common.target, name: nameOf("constructor"), mayAwait: madeBy(CONSTRUCTOR_CALL) };
    for (const { number, request, isCancelled } of queue.state.calls.values()) {
      // A call that was cancelled, for example by its timeout, still holds its actor until it returns.
      const mayAwait = madeBy(number);
      // A group takes back the calls that it has lent, unless they start.
      const mayBeQueued = isNested(target, request) && !isCancelled && !request.loan?.ticket;
      if (mayAwait.length === 0 && !(mayBeQueued && isPending(store, request.result))) continue;
      yield { ...common, id: idText(request.result), name: nameOf(request.method), mayAwait };
    }
  }
  return targets.filter(isHere).flatMap(target => [...listCalls(target).take(MAX_LISTED)]);
}

/** Returns calls that each wait for the next, and whose last is in the queue of `target`, behind the first. */
function findCycle(calls: readonly WaitingCall[], target: Target): WaitingCall[] | undefined {
  const stuck = new Map(calls.map(call => [call.id, call]));
  let running = new Map<string, WaitingCall[]>();
  // A call with edges has started. Any other is stuck only if such calls take all the concurrency of its actors.
  const awaitedBy = (call: WaitingCall): WaitingCall[] => {
    if (call.mayAwait.length > 0) return call.mayAwait.flatMap(id => stuck.get(id) ?? []);
    const holders = call.actors.map(actor => running.get(actor) ?? []);
    return holders.every(({ length }) => length >= call.concurrency) ? holders.flat() : [];
  };
  for (let size = -1; size !== stuck.size;) {
    ({ size } = stuck);
    running = Map.groupBy(
      stuck.values().filter(call => call.mayAwait.length > 0),
      call => call.target,
    );
    for (const call of stuck.values()) if (awaitedBy(call).length === 0) stuck.delete(call.id);
  }
  // A breadth-first search: the loop also visits the entries that it adds.
  const paths = new Map(
    actorsOf(target)
      .flatMap(({ id }) => running.get(id) ?? [])
      .map(call => [call, [call]]),
  );
  for (const [call, path] of paths) {
    if (call.target === idOf(target) && call.mayAwait.length === 0) return path;
    for (const next of awaitedBy(call)) if (!paths.has(next)) paths.set(next, [...path, next]);
  }
  return undefined;
}

function describeCycle(cycle: readonly WaitingCall[]): string {
  const step = ({ name, mayAwait }: WaitingCall) =>
    `"${name}", which ${mayAwait.length > 0 ? "waits for" : "is queued behind"} `;
  return `${cycle.map(step).join("")}"${cycle[0]!.name}"`.replace(", which", "");
}

/** Checks each queue whose oldest call has not changed for a while, at growing intervals. */
export function watchDeadlocks(host: Host, store: GatedStore): Timeout {
  const stalls = new WeakMap<Target, { oldest: number | undefined; since: number; checkAt: number }>();
  const suspicions = new WeakMap<Target, { ids: string; warnAt: number }>();
  const warned = new Set<string>();
  const isDue = (target: Target) => {
    const { calls } = target.queue.state;
    if (calls.size <= (target instanceof GroupHost || !target.isRunning ? 0 : target.settings.concurrency))
      return false;
    const [oldest, stall] = [calls.keys().next().value, stalls.get(target)];
    if (stall?.oldest !== oldest) stalls.set(target, { oldest, since: now(), checkAt: 0 });
    if (stall === undefined || stall.oldest !== oldest || now() < stall.checkAt) return false;
    stall.checkAt = now() + Math.min(now() - stall.since, timeouts.actorWarningMs) / 4;
    return calls.values().some(({ request }) => isNested(target, request));
  };
  const suspect = (target: Target, cycle: readonly WaitingCall[]) => {
    const ids = String(cycle.map(({ id }) => id));
    if (suspicions.get(target)?.ids !== ids) suspicions.set(target, { ids, warnAt: now() + timeouts.actorWarningMs });
    const { owner } = actorsOf(target)[0]!;
    // Each actor of a cycle finds it, from another start.
    const key = `${owner} ${cycle.map(({ name }) => name).sort()}`;
    if (now() < suspicions.get(target)!.warnAt || warned.has(key)) return;
    warned.add(key);
    const callers = Array.from(target.queue.state.calls.values(), ({ request }) => ({ owner: request.owner ?? owner }));
    const what = `Actors of the pool "${store.name}" may be deadlocked: ${describeCycle(cycle)}`;
    host.clients.warn([{ owner }, ...callers], `${what}. ${ADVICE}`, "PLASMID_STALLED");
  };
  const check = async (due: readonly Target[]) => {
    let calls = attempt(() => waitingCalls(host, store)) ?? [];
    const waiting = new Set(calls.filter(({ mayAwait }) => mayAwait.length > 0).map(({ target }) => target));
    const targets = due.filter(target => actorsOf(target).every(({ id, isLocal }) => !isLocal || waiting.has(id)));
    if (targets.length > 0 && host.placement !== undefined) calls = calls.concat(await host.placement.waitingCalls());
    for (const target of store.closed ? [] : targets) {
      // The node that owns an actor has the clients to warn.
      const cycle = !isGuest(target) && findCycle(calls, target);
      if (cycle) suspect(target, cycle);
    }
  };
  let isChecking = false;
  const poll = () => {
    const due = isChecking ? [] : host.actorRegistry.targets.filter(isDue);
    if (due.length === 0) return;
    isChecking = true;
    void check(due).finally(() => (isChecking = false));
  };
  return startInterval(poll, DEADLOCK_POLL_MS).unref();
}
