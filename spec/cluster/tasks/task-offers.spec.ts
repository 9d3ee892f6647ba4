/** Rare orders of messages about tasks. */

import { expect, test } from "bun:test";
import { ActorService } from "../../../src/cluster/tasks/actor-service.ts";
import type { Guest } from "../../../src/cluster/tasks/state-machine/events.ts";
import { Sequencer } from "../../../src/cluster/tasks/state-machine/sequencer.ts";
import { OFFER_POLL_MS, OFFER_TTL_MS, PARKED_TASK_TIMEOUT_MS } from "../../../src/cluster/timeouts.ts";
import type { TaskCall } from "../../../src/tasks/protocol/task-call.ts";
import { Job } from "../../../src/tasks/state-machine/job.ts";
import { until } from "../../support/until.ts";
import { LIMITS, Net, type Node } from "../offer-net.ts";

const GPU = { resources: { gpu: 1 } };

const numbersOf = ({ started }: Node) => started.map(({ grant }) => grant.number);
const countOf = ({ seen }: Node, type: string) => seen.filter(other => other === type).length;

test("a task that can run at home right away posts no offer", () => {
  const net = new Net();
  const job = net.home.submit("home");
  net.run();
  expect([job.state, countOf(net.home, "post")]).toEqual(["assigned", 0]);
});

test("a node pulls only what it has slots for, highest priority first, and a long queue has one offer", () => {
  const net = new Net();
  for (let i = 0; i < 1000; i++) net.home.submit("home", { ...GPU, priority: i === 500 ? 1 : 0 });
  net.run();
  expect(numbersOf(net.other)).toEqual([501, 1]);
  // The first bid only tests the connection, and the third offer, with the lower priority, stays with the node.
  expect(countOf(net.home, "post")).toBe(3);
  net.other.finish(net.other.started[0]!);
  net.run();
  expect(numbersOf(net.other)).toEqual([501, 1, 2]);
  expect(countOf(net.home, "post")).toBe(3);
});

test("a job moves away from its arguments only after waiting as long as they would take to follow it", () => {
  const net = new Net();
  net.home.submit(undefined);
  const [large, small] = [100e6, 1000].map(bytes => {
    const job = net.home.submit(undefined, {}, "module.ts", [bytes / 2, bytes / 2]);
    net.home.schedule({ type: "resolved", job, inputs: [], byteLimit: Infinity });
    return job;
  });
  net.run(900);
  expect([large!.node, small!.node]).toEqual([undefined, "other"]);
  net.run(200);
  expect(large!.node).toBe("other");
});

/** Delivers all messages while no time passes, so that no timer can fire. */
function settle(net: Net): void {
  const { now } = net;
  for (let round = 0; round < 30; round++) {
    net.run(1, 1);
    net.now = now;
  }
}

test("queued tasks fill all idle nodes without a timer, also slots that have just become free", () => {
  const net = new Net(2, { slots: 2 }, { slots: 2 });
  const third = net.join("third", { slots: 2 });
  const running = () => net.nodes.map(({ running }) => running.length);
  for (let i = 0; i < 2; i++) net.other.submit(undefined);
  settle(net);
  for (let i = 0; i < 5; i++) net.home.submit(undefined);
  settle(net);
  for (const job of net.other.running) net.other.end(job);
  settle(net);
  expect(running()).toEqual([2, 1, 2]);
  third.finish(third.started[0]!);
  settle(net);
  for (let i = 0; i < 2; i++) net.home.submit(undefined);
  settle(net);
  expect(running()).toEqual([2, 2, 2]);
});

test("a bid that comes with a result gets the task that has waited for that result, before a younger one", () => {
  const net = new Net(1);
  for (let i = 0; i < 2; i++) net.home.submit(undefined);
  const dependent = net.home.submit(undefined, {}, "module.ts", [1]);
  const younger = net.home.submit(undefined);
  settle(net);
  net.other.finish(net.other.started[0]!);
  net.run(1, 1);
  expect(countOf(net.home, "collect")).toBe(1);
  net.home.schedule({ type: "resolved", job: dependent, inputs: [], byteLimit: Infinity });
  settle(net);
  expect([dependent.node, younger.node]).toEqual(["other", undefined]);
});

test("a job that must wait for the time of a transfer requests a tick for that time", () => {
  const net = new Net();
  net.home.submit(undefined);
  const job = net.home.submit(undefined, {}, "module.ts", [300_000]);
  net.home.schedule({ type: "resolved", job, inputs: [], byteLimit: Infinity });
  settle(net);
  expect([job.node, net.home.state.tickAt]).toEqual([undefined, 3]);
});

test("an idle node that may take none of the surplus does not bid for it in a loop", () => {
  const net = new Net();
  const third = net.join("third", { slots: 1 });
  for (let i = 0; i < 3; i++) net.home.submit(undefined);
  net.home.emit({ type: "member", member: { ...net.other.member, isActive: false } });
  third.submit(undefined);
  settle(net);
  const posts = countOf(net.home, "post");
  settle(net);
  expect([countOf(net.home, "post"), net.other.started]).toEqual([posts, []]);
});

test("prefetched tasks move to an idle node as soon as they turn out to be long", () => {
  const net = new Net(1);
  const [worker] = net.other.scheduler.workers.values();
  const report = (ms: number) => net.other.schedule({ type: "reported", worker: worker!, count: 1, ms, rss: 0 });
  // Tasks of 2 ms are prefetched, and the worker gets two at a time.
  report(2);
  net.home.submit(undefined);
  for (let i = 0; i < 3; i++) net.home.submit("other");
  settle(net);
  const third = net.join("third", { slots: 1 });
  net.run(2 * OFFER_POLL_MS);
  expect([numbersOf(net.other), numbersOf(third)]).toEqual([[2, 3, 4], []]);
  report(100);
  net.run(4 * OFFER_POLL_MS, 1);
  expect(numbersOf(third)).toEqual([4]);
});

test("jobs that wait for space move to an idle node, and their own node takes no others meanwhile", () => {
  const net = new Net(1);
  const jobs = ["a", "b"].map(key => {
    const job = net.home.submit(undefined, {}, "module.ts", [60]);
    net.home.schedule({ type: "resolved", job, inputs: [{ key, bytes: 60, isRemote: true }], byteLimit: 100 });
    return job;
  });
  net.run();
  jobs.push(net.home.submit("other"));
  net.run();
  expect(jobs.map(({ state, node }) => node ?? state)).toEqual(["fetching", "other", "away"]);
});

test("50,000 queued tasks cost no more work per task than 500, and stay with their owner", () => {
  const costOf = (count: number) => {
    const net = new Net();
    let reads = 0;
    for (let i = 0; i < count; i++) {
      const job = net.home.submit("home", GPU);
      const { call } = job;
      const get = () => {
        reads++;
        return call;
      };
      Object.defineProperty(job, "call", { get });
    }
    net.isValidated = false;
    net.run();
    for (let i = 0; i < 100; i++) {
      net.other.finish(net.other.started[i]!);
      net.run(30);
    }
    return { reads, effects: net.home.seen.length, pulled: net.other.started.length };
  };
  const cost = costOf(50_000);
  expect(cost).toEqual(costOf(500));
  expect(cost.pulled).toBe(102);
});

test("a task whose arguments a node cannot fetch runs at home without using a retry, or fails after three attempts", () => {
  const net = new Net();
  const attempts: number[] = [];
  net.other.prepare = guest => {
    attempts.push(guest.grant.number);
    net.other.emit({ type: "rejected", guest, reason: "lost", detail: "no route" });
  };
  net.home.submit(undefined);
  const [plain, needy] = [net.home.submit("other"), net.home.submit("other", GPU)];
  net.run(500);
  expect([plain.state, attempts.sort()]).toEqual(["ready", [2, 3, 3, 3]]);
  expect(net.home.causes.get(needy)).toMatchObject({ kind: "node", message: expect.stringContaining("no route") });
});

test("an offer that Redis has lost is posted again", () => {
  const net = new Net();
  net.home.submit("home", GPU);
  net.home.emit({ type: "dispatch" });
  net.streams.clear();
  net.run(2 * OFFER_TTL_MS);
  expect([numbersOf(net.other), net.streams.size]).toEqual([[1], 0]);
});

test("a refused task is returned even while the bundle of another task gets no response", () => {
  const net = new Net();
  const [refused, bundled] = [net.home.submit("other"), net.home.submit("other", {}, "bundled.ts")];
  net.other.prepare = guest =>
    guest.grant.number === 1 && net.other.emit({ type: "rejected", guest, reason: "refused", detail: "no" });
  net.run();
  expect([refused.state, bundled.node]).toEqual(["assigned", "other"]);
});

test("a task whose code version is missing locally runs only on a node that has it, or fails with the reason", () => {
  const net = new Net(1);
  net.other.prepare = guest =>
    (guest.grant.call as TaskCall).version === "v1"
      ? net.other.emit({ type: "rejected", guest, reason: "refused", detail: "it has v2" })
      : net.other.emit({ type: "prepared", guest });
  const submit = (version: string, node: string) => {
    const call = { module: "module.ts", task: "task", options: {}, version, lacksCode: true };
    const job = new Job(net.home.causes.size + net.home.scheduler.jobs.size + 1, call as never, 7);
    net.home.schedule({ type: "submit", job, isAway: true });
    net.home.emit({ type: "submit", job, node });
    net.run(500);
    return job;
  };
  expect(net.home.causes.get(submit("v1", "home"))).toMatchObject({
    kind: "version",
    message: expect.stringContaining('it has v2. Task "task" needs version v1 of module.ts'),
  });
  expect(submit("v2", "home").node).toBe("other");
  // It waits for the busy node, although its own is idle.
  expect(submit("v2", "other").state).toBe("away");
});

test("tasks keep their order while they wait for several bundle messages", () => {
  const net = new Net(4);
  const waiting: Guest[] = [];
  net.other.prepare = guest => void waiting.push(guest);
  for (let i = 0; i < 4; i++) {
    net.home.submit("other");
    net.run();
  }
  for (const i of [1, 3, 0, 2]) net.other.emit({ type: "prepared", guest: waiting[i]! });
  expect(numbersOf(net.other)).toEqual([1, 2, 3, 4]);
});

test("tasks that another node refuses return to their original queue positions", () => {
  const net = new Net();
  const refused: number[] = [];
  net.other.prepare = guest => {
    refused.push(guest.grant.number);
    net.other.emit({ type: "rejected", guest, reason: "refused", detail: "no" });
  };
  for (let i = 0; i < 4; i++) net.home.submit(undefined);
  net.run();
  expect(refused).toEqual([2, 3]);
  expect([...net.home.scheduler.ready.jobs()].map(({ number }) => number)).toEqual([2, 3, 4]);
});

test("a task declined by a node that has lost the directory waits until that node is back", () => {
  const net = new Net();
  net.other.emit({ type: "health", isUp: false, problem: undefined });
  const job = net.home.submit("other", GPU);
  net.run(60_000, 100);
  expect([job.state, job.node]).toEqual(["away", undefined]);
  net.other.emit({ type: "health", isUp: true, problem: undefined });
  net.run(2 * OFFER_TTL_MS);
  expect(job.node).toBe("other");
});

test("a task waits for the only node that can run it while that restarts, but not beyond its timeout or the limit", () => {
  const net = new Net();
  net.home.emit({ type: "member", member: { ...net.other.member, isActive: false } });
  const [timed, first] = [net.home.submit("home", { ...GPU, timeoutMs: 1000 }), net.home.submit("home", GPU)];
  net.run(2000);
  expect([net.home.causes.get(timed), first.state]).toMatchObject([{ kind: "cancelled" }, "away"]);
  const second = net.home.submit("home", GPU);
  net.run(PARKED_TASK_TIMEOUT_MS - 1000, 250);
  expect(net.home.causes.get(first)).toMatchObject({ message: expect.stringContaining("for node other to come back") });
  net.home.emit({ type: "member", member: net.other.member });
  net.run();
  expect(second.node).toBe("other");
});

test("a task that no node can run waits for one to join, but not beyond its timeout or the limit", () => {
  const net = new Net();
  Object.assign(net.home.state.config, { scaleUpMs: 10_000 });
  net.home.emit({ type: "left", node: "other" });
  const [timed, first] = [net.home.submit("home", { ...GPU, timeoutMs: 1000 }), net.home.submit("home", GPU)];
  net.run(9000, 50);
  expect([timed.state, first.state]).toEqual(["failed", "away"]);
  const second = net.home.submit("home", GPU);
  net.run(3000, 50);
  expect(net.home.causes.get(first)).toMatchObject({ message: expect.stringContaining("which no live node has") });
  net.home.emit({ type: "member", member: net.other.member });
  net.run();
  expect(second.node).toBe("other");
});

test("tasks for a listed node that cannot reach this one run at home, or fail with the reason", () => {
  const net = new Net();
  net.loses = ({ from }) => (from.startsWith("other") ? "request" : undefined);
  const [near, needy] = [net.home.submit("other"), net.home.submit("other", GPU)];
  net.run(2 * LIMITS.silentMs, 50);
  expect([near.state, needy.state]).toEqual(["assigned", "away"]);
  net.run(LIMITS.lostMs, 50);
  expect(net.home.causes.get(needy)).toMatchObject({ message: expect.stringContaining("cannot reach each other") });
  net.loses = () => undefined;
  net.run(3000);
  const later = net.home.submit("other", GPU);
  net.run();
  expect(later.node).toBe("other");
});

test("a node that can bid but cannot be reached is granted nothing", () => {
  const net = new Net();
  net.loses = ({ from }) => (from.startsWith("home") ? "request" : undefined);
  const job = net.home.submit("other");
  net.run(2 * LIMITS.silentMs, 50);
  expect(job.state).toBe("assigned");
});

test("a task counts as failed even if its completion message is lost", () => {
  const net = new Net();
  const job = net.home.submit("other");
  net.run();
  net.loseOnce("done", "request");
  net.other.finish(net.other.started[0]!, true);
  net.run();
  expect(job.state).toBe("failed");
});

test("a grant whose reply is lost starts its task once", () => {
  const net = new Net();
  for (let i = 0; i < 2; i++) {
    net.loseOnce("grant", "reply");
    net.home.submit("other");
    net.run();
  }
  expect(numbersOf(net.other)).toEqual([1, 2]);
});

test("items of a line are released in order, unless one is a second late", () => {
  const lines = new Sequencer<string, number>();
  for (const item of [1, 2, 3]) lines.add("a", item, 1000);
  expect([lines.complete("a", 3, 0), lines.complete("a", 2, 0), lines.expire(999)]).toEqual([[], [], []]);
  expect([lines.expire(1000), lines.complete("a", 1, 1001)]).toEqual([[2, 3], [1]]);
});

test("a client's exit is reported after its calls have finished, and resent if it is lost", () => {
  const net = new Net();
  net.home.submit("other");
  net.run();
  net.loseOnce("disconnect", "request");
  net.home.emit({ type: "disconnect", client: 7 });
  net.run();
  expect(countOf(net.other, "disconnect")).toBe(0);
  net.other.finish(net.other.started[0]!);
  net.run();
  expect(countOf(net.other, "disconnect")).toBe(1);
});

test("a lost cancellation is resent", () => {
  const net = new Net();
  const job = net.home.submit("other");
  net.run();
  net.loseOnce("cancel", "request");
  net.home.schedule({ type: "cancel", job, isEnforced: false });
  net.run();
  expect(countOf(net.other, "cancel")).toBe(1);
});

test("a duplicate cancellation counts once", () => {
  const net = new Net();
  const job = net.home.submit("other");
  net.run();
  for (const count of [1, 2]) {
    net.loseOnce("cancel", "reply");
    net.home.schedule({ type: "cancel", job, isEnforced: false });
    net.run();
    expect(countOf(net.other, "cancel")).toBe(count);
  }
});

/** A node that has a call of an actor from a node that is not in its list. */
async function actorService() {
  const seen: string[] = [];
  const host = { callActor: () => seen.push("call"), cancel: () => seen.push("cancel") };
  const run = (work: (store: unknown) => unknown): unknown => work(store);
  const store = {
    internals: {
      refs: { originOf: () => ({ node: "own" }) },
      pending: { promise: () => "result" },
      node: { number: "own" },
      lock: { run, retry: run },
    },
    parse: () => "args",
    wait: ([ref]: string[]) => (ref === "args" ? Promise.resolve() : new Promise(() => undefined)),
  };
  const node = { directory: { timeoutMs: 60_000 }, state: "gone" };
  const service = new ActorService({
    node,
    peers: { stateOf: () => node.state },
    receiver: { allowOverflow() {} },
    store,
    host,
  } as never);
  const result = `plasmid:${"1".repeat(32)}@1`;
  service.call("other", { epoch: "a", parts: [{ number: 1, actor: 1, method: "add", args: "", result, caller: "1" }] });
  await until(() => seen.pop() === "call");
  return { service, seen, node, store: store as never };
}

test("a duplicate cancellation of an actor call counts once", async () => {
  const { service, seen, store } = await actorService();
  for (const parts of [[1], [1]]) service.cancel(store, "other", { epoch: "a", parts });
  expect(seen).toEqual(["cancel"]);
  service.cancel(store, "other", { epoch: "a", parts: [1, 1] });
  expect(seen).toEqual(["cancel", "cancel"]);
});

test("calls from a newly joined node keep running before this node has discovered it", async () => {
  const { service, node } = await actorService();
  const stateAfter = (state: string) => {
    node.state = state;
    service.update();
    return service.states("other", { epoch: "a", parts: [1] })[0];
  };
  expect(["gone", "active", "gone"].map(stateAfter)).toEqual(["running", "running", "unknown"]);
});
