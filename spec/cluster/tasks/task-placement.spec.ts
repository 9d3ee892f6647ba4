/** Where tasks with requirements run, and where retries do. */

import { describe, expect, test } from "bun:test";
import { MAX_OFFERS } from "../../../src/cluster/tasks/state-machine/offers.ts";
import { PARKED_TASK_TIMEOUT_MS, PREFETCH_HOLD_MS, SPARE_RETRY_WAIT_MS } from "../../../src/cluster/timeouts.ts";
import type { JobOptions } from "../../../src/tasks/protocol/messages.ts";
import type { Job } from "../../../src/tasks/state-machine/job.ts";
import { Net, type Node, type Setup } from "../offer-net.ts";

const gpu = (amount: number) => ({ resources: { gpu: amount } });
const withGpu = (amount: number, slots = 4): Setup => ({ slots, ...gpu(amount) });
const PLAIN: Setup = { slots: 1 };

function netOf(home: Setup, other: Setup, ...more: Setup[]): Net {
  const net = new Net(0, home, other);
  for (const [i, setup] of more.entries()) net.join(`n${i + 2}`, setup);
  return net;
}

function submit(node: Node, count: number, options: Partial<JobOptions> = {}, preferred?: string): Job[] {
  return Array.from({ length: count }, () => node.submit(preferred, options));
}

/** Submits a job with the option `near`. */
function pin(node: Node, near: string, options: Partial<JobOptions> = {}): Job {
  const job = node.submit(undefined, options);
  Object.assign(job.call, { near });
  node.schedule({ type: "sendAway", job });
  node.emit({ type: "submit", job, node: near });
  return job;
}

/** How many tasks run on each node. No node may have taken one that it cannot start. */
function loadOf({ nodes }: Net): number[] {
  for (const { state } of nodes) expect([...state.guests].filter(({ job }) => !job?.worker)).toEqual([]);
  return nodes.map(({ running }) => running.length);
}

describe("every node runs as many as it has room for", () => {
  const both = { slots: 4, resources: { gpu: 2, disk: 1 } };
  test.each<[string, Partial<JobOptions>, [Setup, Setup, Setup], number[]]>([
    ["with a GPU each", gpu(1), [withGpu(1), withGpu(1), withGpu(1)], [1, 1, 1]],
    ["with unequal amounts", gpu(1), [withGpu(1), withGpu(3), withGpu(0.5)], [1, 3, 0]],
    ["with fractions", gpu(0.1), [withGpu(0.3), withGpu(0.7, 8), withGpu(1, 2)], [3, 7, 2]],
    ["with two resources", { resources: { gpu: 1, disk: 0.5 } }, [both, withGpu(2), both], [2, 0, 2]],
    ["if their own node has none", gpu(1), [PLAIN, withGpu(2), withGpu(1)], [0, 2, 1]],
    ["of wide tasks", { cpus: 2 }, [{ slots: 2 }, { slots: 5 }, PLAIN], [1, 2, 0]],
    ["of wide tasks that their own node is too small for", { cpus: 2 }, [PLAIN, { slots: 3 }, { slots: 2 }], [0, 1, 1]],
    ["of tasks without a slot", { cpus: 0, ...gpu(1) }, [withGpu(1, 1), withGpu(3, 1), PLAIN], [1, 3, 0]],
  ])("%s", (_, options, setups, expected) => {
    const net = netOf(...setups);
    const jobs = submit(net.home, 24, options, "home");
    net.run(300);
    expect(loadOf(net)).toEqual(expected);
    for (const node of net.nodes) for (const job of node.running) node.end(job);
    net.run(300);
    expect(loadOf(net)).toEqual(expected);
    expect(jobs.filter(({ state }) => state === "done").length).toBe(expected.reduce((a, b) => a + b));
  });

  test("if another node holds their arguments", () => {
    const net = netOf(withGpu(1), withGpu(1), withGpu(2));
    submit(net.home, 9, gpu(1), "other");
    net.run(300);
    expect(loadOf(net)).toEqual([1, 1, 2]);
  });

  test("if two nodes offer it tasks at once", () => {
    const net = netOf(PLAIN, PLAIN, withGpu(1));
    const runner = net.nodes[2]!;
    for (let round = 0; round < 3; round++) {
      for (const node of [net.home, net.other]) submit(node, 1, gpu(1), node.id);
      net.run(100);
      expect(loadOf(net)).toEqual([0, 0, 1]);
      runner.end(runner.running[0]!);
    }
  });

  test("once it has joined, and until it drains", () => {
    const net = netOf(withGpu(1), PLAIN);
    submit(net.home, 9, gpu(1));
    net.run();
    const late = net.join("late", withGpu(2));
    net.run();
    expect(loadOf(net)).toEqual([1, 0, 2]);
    late.emit({ type: "drain", isDraining: true });
    for (const job of late.running) late.end(job);
    net.run();
    expect(loadOf(net)).toEqual([1, 0, 0]);
  });

  test("if they are queued behind tasks that are pinned or do not fit on it", () => {
    const net = netOf({ slots: 1, resources: { gpu: 1, disk: 1 } }, withGpu(0.5, 2));
    for (let i = 0; i < 3; i++) pin(net.home, "home", gpu(0.5));
    for (const options of [{ resources: { disk: 1 } }, gpu(1), gpu(0.5), {}]) submit(net.home, 2, options);
    net.run();
    expect(net.other.running.map(({ call }) => call.options.resources?.gpu).sort()).toEqual([0.5, undefined]);
    expect(net.other.running.filter(({ call }) => call.near)).toEqual([]);
  });

  test("if they are queued behind tasks whose module it has refused", () => {
    const net = netOf(PLAIN, PLAIN);
    const { prepare } = net.other;
    net.other.prepare = guest =>
      guest.grant.number < 4
        ? net.other.emit({ type: "rejected", guest, reason: "refused", detail: "no" })
        : prepare(guest);
    for (let i = 0; i < 3; i++) net.home.submit(undefined, {}, "lacking.ts");
    const last = net.home.submit(undefined);
    net.run();
    expect(last.node).toBe("other");
  });

  test("if the node of `near` lacks their resource", () => {
    const net = netOf(withGpu(1), PLAIN, withGpu(1));
    for (let i = 0; i < 3; i++) pin(net.home, "other", gpu(1));
    net.run();
    expect(loadOf(net)).toEqual([1, 0, 1]);
  });

  test("in a cluster that is too large to address each node", () => {
    const net = netOf(withGpu(1, 1), withGpu(1, 1), ...Array(MAX_OFFERS + 1).fill(withGpu(1, 1)));
    submit(net.home, 40, gpu(1));
    net.run(200);
    expect(loadOf(net)).toEqual(Array(MAX_OFFERS + 3).fill(1));
  });
});

test("a node that is busy with its own tasks takes no tasks from an overloaded node", () => {
  const net = netOf(withGpu(1), withGpu(1, 1));
  submit(net.other, 1);
  submit(net.home, 3, gpu(1));
  net.run(300);
  expect(net.other.started).toEqual([]);
});

test("a node that has run short tasks does not hoard slow ones that need a resource", () => {
  const net = netOf(PLAIN, withGpu(1));
  for (const worker of [...net.other.scheduler.workers.values()].slice(1)) worker.ahead = 64;
  submit(net.home, 9, gpu(1), "home");
  net.run(PREFETCH_HOLD_MS / 2);
  expect(loadOf(net)).toEqual([0, 1]);
});

test("a guest whose resource was taken while it arrived goes to another node", () => {
  const net = netOf(PLAIN, withGpu(1));
  const { prepare } = net.other;
  net.other.prepare = guest => {
    submit(net.other, 1, gpu(1));
    net.other.schedule({ type: "dispatch" });
    prepare(guest);
  };
  const job = net.home.submit("home", gpu(1));
  net.run();
  net.join("late", withGpu(1));
  net.run(3 * PREFETCH_HOLD_MS);
  expect(job.node).toBe("late");
});

test("a task that is moved back and forth still runs while all nodes have long tasks of their own", () => {
  const net = netOf(PLAIN, PLAIN);
  for (const node of net.nodes) submit(node, 20);
  net.run();
  const job = net.home.submit("other");
  for (let round = 0; round < 6; round++) {
    net.run(5000, 100);
    for (const node of net.nodes) node.end(node.running[0]!);
  }
  net.run();
  expect(job.state).toBe("done");
});

describe("a retry", () => {
  const retries = (count: number) => ({ retries: count, retryDelayMs: 10 });

  /** Runs for `ms`, and returns the node of each attempt. Only jobs with retries end, and they fail on `broken` nodes. */
  function attemptsOf(net: Net, broken: readonly string[], ms = 1000, stepMs = 5): string[] {
    const attempts: string[] = [];
    for (const end = net.now + ms; net.now < end; net.run(stepMs, stepMs)) {
      for (const node of net.nodes) {
        for (const job of node.running.filter(({ call }) => call.options.retryDelayMs !== undefined)) {
          attempts.push(node.id);
          node.end(job, broken.includes(node.id));
        }
      }
    }
    return attempts;
  }

  test.each([
    [["home"], "home"],
    [["other"], "other"],
    [["home", "other"], "other"],
    [["other", "n2"], "n2"],
  ])("avoids the broken nodes %j, however fast they fail", (broken, preferred) => {
    const net = netOf(PLAIN, PLAIN, PLAIN);
    const jobs = submit(net.home, 20, retries(broken.length), preferred);
    attemptsOf(net, broken, 2000);
    expect(jobs.map(({ state }) => state)).toEqual(Array(20).fill("done"));
  });

  test("is spread evenly over nodes that all fail, until `retries` is used up", () => {
    const net = netOf(PLAIN, PLAIN);
    const job = net.home.submit("other", retries(4));
    expect(attemptsOf(net, ["home", "other"])).toEqual(["other", "home", "home", "other", "home"]);
    expect(job.state).toBe("failed");
  });

  test("stays on the only node that can run it", () => {
    const net = netOf(PLAIN, withGpu(1), PLAIN);
    net.home.submit("home", { ...retries(2), ...gpu(1) });
    expect(attemptsOf(net, ["other"])).toEqual(["other", "other", "other"]);
  });

  test.each(["home", "other"])("stays on the node %s if it is pinned there", near => {
    const net = netOf(PLAIN, PLAIN);
    pin(net.home, near, retries(2));
    expect(attemptsOf(net, [near])).toEqual([near, near, near]);
  });

  test("stays on its node if its owner has stopped", () => {
    const net = netOf(PLAIN, PLAIN);
    const job = net.home.submit("other", retries(2));
    net.run();
    net.home.emit({ type: "closed", job, isKept: true });
    net.run();
    expect(attemptsOf(net, ["other"])).toEqual(["other", "other", "other"]);
  });

  test("goes back to the node where it has failed if the other one leaves", () => {
    const net = netOf(withGpu(1), withGpu(1));
    submit(net.other, 1, gpu(1));
    net.home.submit(undefined, { ...retries(1), ...gpu(1) });
    expect(attemptsOf(net, ["home"])).toEqual(["home"]);
    net.home.emit({ type: "left", node: "other" });
    expect(attemptsOf(net, [])).toEqual(["home"]);
  });

  test.each<[string, Partial<JobOptions>]>([
    ["its resource", gpu(1)],
    ["its worker", {}],
    ["its workers", { cpus: 2 }],
  ])("waits only for a limited time while the healthy node never frees %s", (_, options) => {
    const net = netOf(withGpu(1, options.cpus ?? 1), withGpu(1, options.cpus ?? 1));
    submit(net.other, 1, options);
    const job = net.home.submit(undefined, { ...retries(2), ...options });
    expect(attemptsOf(net, ["home"], SPARE_RETRY_WAIT_MS - 1000, 100)).toEqual(["home"]);
    expect(attemptsOf(net, ["home"], 4000, 100)).toEqual(["home"]);
    // The last retry is not risked so soon.
    expect(attemptsOf(net, ["home"], PARKED_TASK_TIMEOUT_MS - 10_000, 2000)).toEqual([]);
    expect([attemptsOf(net, [], 60_000, 2000), job.state]).toEqual([["home"], "done"]);
  });

  test("does not happen if the task was cancelled while its failure was being reported", () => {
    const net = netOf(PLAIN, PLAIN);
    const job = net.home.submit("other", retries(2));
    net.run();
    net.other.end(net.other.running[0]!, true);
    net.home.schedule({ type: "cancel", job, isEnforced: false });
    expect([attemptsOf(net, []), job.state]).toEqual([[], "cancelled"]);
  });

  test("rescues an idempotent task from a node whose workers cannot start", () => {
    const net = netOf(PLAIN, PLAIN);
    const jobs = [true, false].map(idempotent => net.home.submit(undefined, { ...retries(1), idempotent }));
    const [worker] = net.home.scheduler.workers.values();
    net.home.schedule({ type: "refused", worker: worker!, failure: { kind: "version", message: "no", pid: 0 } });
    expect([attemptsOf(net, []), ...jobs.map(({ state }) => state)]).toEqual([["other"], "done", "failed"]);
  });
});
