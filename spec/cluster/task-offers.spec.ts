/** Rare orders of messages about tasks. The test plays the other node and the host, so nothing depends on timing. */

import { expect, test } from "bun:test";
import { NodeUnavailableError } from "../../src/base/errors.ts";
import { Offers } from "../../src/cluster/tasks/offers.ts";
import { RemoteDispatcher } from "../../src/cluster/tasks/remote-dispatcher.ts";
import { RemoteExecutor } from "../../src/cluster/tasks/remote-executor.ts";
import { Sequencer } from "../../src/cluster/tasks/sequencer.ts";
import { type CallsOf, type SentCall, TaskPath } from "../../src/cluster/tasks/task-messages.ts";
import type { Job } from "../../src/tasks/core/job.ts";
import { until } from "../support/until.ts";

const OTHER = "other";
const RESULT = `plasmid:${"1".repeat(32)}@1`;
const ignore = () => undefined;

const jobOf = (number: number) =>
  ({ number, state: "away", call: { module: "module.ts", task: "task", results: [], options: {} } }) as unknown as Job;

/** A node whose messages `answer` gets, and its tasks on other nodes. */
function sender(answer: (path: string, message: CallsOf<never>) => unknown, host = {}) {
  const ask = async (_: string, path: string, message: CallsOf<never>) => answer(path, message);
  const node = {
    number: "own",
    peerIds: [OTHER],
    isDirectoryAvailable: true,
    explainLosses: ignore,
    request: ask,
  } as never;
  const texts = { versionOf: () => "1", bundleOf: async () => "bundle" } as never;
  return {
    node,
    away: new RemoteDispatcher(
      node,
      { putAsync: async () => ({}) } as never,
      { hasEnded: () => false, ...host } as never,
      texts,
      ignore,
      ignore,
    ),
  };
}

/** A node that has a call of an actor from a node that is not in its list. */
async function receiver() {
  const seen: string[] = [];
  const host = { callActor: () => seen.push("call"), cancel: () => seen.push("cancel") };
  const store = {
    internals: { refs: { promise: () => "result" }, originOf: () => ({ node: "own" }) },
    parse: () => "args",
    wait: ([ref]: string[]) => (ref === "args" ? Promise.resolve() : new Promise(ignore)),
  };
  const node = { number: "own", peerIds: [] };
  const guests = new RemoteExecutor(node as never, store as never, host as never, {} as never, {} as never, ignore);
  guests.callActors(OTHER, { epoch: "a", parts: [{ number: 1, actor: 1, method: "add", args: "", result: RESULT }] });
  await until(() => seen.pop() === "call");
  return { guests, seen };
}

test("a refused task is returned even while the bundle of another task gets no response", async () => {
  const { away } = sender((_, { parts }: CallsOf<SentCall>) => {
    if (parts.some(({ bundleRef }) => bundleRef !== undefined)) throw new Error("the link is cut");
    return ["lacking", "unknown"];
  });
  const jobs = [jobOf(1), jobOf(2)];
  expect(await away.send(OTHER, jobs)).toEqual([jobs[0]!]);
});

test("tasks keep their order while they wait for several bundle messages", async () => {
  const answers: ((replies: string[]) => void)[] = [];
  const sent: number[] = [];
  const { away } = sender((_, { parts }: CallsOf<SentCall>) => {
    sent.push(parts[0]!.number);
    return new Promise(resolve => answers.push(resolve));
  });
  const answer = (i: number, reply: string) => Bun.sleep(0).then(() => answers[i]!([reply]));
  const send = (number: number) => Bun.sleep(0).then(() => void away.send(OTHER, [jobOf(number)]));
  await Promise.all([send(1), send(2)]);
  await answer(0, "unknown");
  await send(3);
  await answer(1, "unknown");
  await send(4);
  await answer(2, "taken");
  await answer(3, "taken");
  await until(() => sent.length === 6);
  expect(sent).toEqual([1, 2, 1, 2, 3, 4]);
});

test("tasks that another node refuses return to their original queue positions", async () => {
  const { node, away } = sender(path =>
    path === TaskPath.IDLE ? { workers: 2, free: 2, idle: 2 } : ["refused", "refused"],
  );
  const queue = [1, 2, 3].map(jobOf);
  let kept = 0;
  const scheduler = {
    waitingCount: 3,
    workers: new Set(),
    idleFor: () => 0,
    takeForRemote: (count: number) => (kept > 0 ? [] : queue.splice(0, count)),
    runLocally: (job: Job, { isFirst = false } = {}) => queue[isFirst ? "unshift" : "push"](job) && kept++,
  };
  const offers = new Offers(node, scheduler as never, away, { arriving: 0 } as never);
  offers.onWaiting();
  await until(() => kept === 2).finally(() => offers.stop());
  expect(queue.map(({ number }) => number)).toEqual([1, 2, 3]);
});

test("a task declined by a node that has lost the directory waits until that node is back", async () => {
  const { away } = sender(path => (path === TaskPath.RUN ? ["absent"] : { workers: 1, free: 1, idle: 1 }));
  const job = jobOf(1);
  expect(await away.send(OTHER, [job])).toEqual([job]);
  expect([away.absent.has(OTHER), away.isPossible(OTHER, job)]).toEqual([true, true]);
  away.absent.postpone(job);
  expect(await new Promise<Job>(resolve => away.absent.update(new Set([OTHER]), resolve))).toBe(job);
  expect(away.absent.has(OTHER)).toBe(false);
});

test("a task counts as failed even if its completion message is lost", async () => {
  const ends: boolean[] = [];
  const scheduler = { finishRemote: (_: Job, hasFailed: boolean) => ends.push(hasFailed) };
  const end = { number: 1, slots: [], hasFailed: true };
  const { away } = sender(path => [path === TaskPath.RUN ? "taken" : end], { scheduler });
  await away.send(OTHER, [jobOf(1)]);
  await away.update(new Set([OTHER]));
  expect(ends).toEqual([true]);
});

test("sequencer steps run in join order, unless one is a second late", async () => {
  const taken: number[] = [];
  const line = new Sequencer();
  const [late, second, third] = [line.join(), line.join(), line.join()];
  third(() => taken.push(3));
  second(() => taken.push(2));
  expect(taken).toEqual([]);
  await until(() => taken.length === 2);
  late(() => taken.push(1));
  expect(taken).toEqual([2, 3, 1]);
});

test("a client's exit is reported after its calls have finished, and resent if it is lost", async () => {
  const ends: unknown[] = [];
  let state: unknown = "running";
  const host = { hasEnded: () => true, scheduler: { finishRemote: ignore } };
  const { away } = sender((path, { parts }) => {
    if (path === TaskPath.ENDED && ends.push(parts) === 1) throw new NodeUnavailableError("the link is cut");
    return [path === TaskPath.RUN ? "taken" : state];
  }, host);
  await away.send(OTHER, [{ ...jobOf(1), owner: 7 }]);
  await away.update(new Set([OTHER]));
  expect(ends).toEqual([]);
  state = { number: 1, slots: [] };
  for (let i = 0; i < 4; i++) await away.update(new Set([OTHER])).then(() => Bun.sleep(0));
  expect(ends).toEqual([[7], [7]]);
});

test("a lost cancellation is resent", async () => {
  const cancels: unknown[] = [];
  const { away } = sender((path, { parts }) => {
    if (path === TaskPath.CANCEL && cancels.push(parts) === 1) throw new Error("the link is cut");
    return [path === TaskPath.RUN ? "taken" : "running"];
  });
  const job = jobOf(1);
  await away.send(OTHER, [job]);
  job.cancelRemote!();
  for (let i = 0; i < 3; i++) await away.update(new Set([OTHER]));
  expect(cancels).toEqual([[1], [1]]);
});

test("a duplicate cancellation counts once", async () => {
  const { guests, seen } = await receiver();
  for (const parts of [[1], [1]]) guests.cancel(OTHER, { epoch: "a", parts });
  expect(seen).toEqual(["cancel"]);
  guests.cancel(OTHER, { epoch: "a", parts: [1, 1] });
  expect(seen).toEqual(["cancel", "cancel"]);
});

test("calls from a newly joined node keep running before this node has discovered it", async () => {
  const { guests } = await receiver();
  const state = () => guests.states(OTHER, { epoch: "a", parts: [1] });
  guests.removeOthers(new Set());
  expect(state()).toEqual(["running"]);
  guests.removeOthers(new Set([OTHER]));
  guests.removeOthers(new Set());
  expect(state()).toEqual(["unknown"]);
});
