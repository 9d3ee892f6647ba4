import { describe, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Clock } from "../../../src/runtime/time/clock.ts";
import { Poller } from "../../../src/store/wait/poller.ts";
import { cpuQuota, SpareCore } from "../../../src/store/wait/spare-core.ts";
import { temporaryFolder } from "../../support/program.ts";

const POLL_COST_MS = 0.001;

/** A thread that exchanges messages with a peer, on a simulated clock. */
class Thread {
  time = 10;
  hasSpareCore = true;
  /** The time spent polling, and its longest stretch without a turn of the event loop. */
  polledMs = 0;
  longestSliceMs = 0;
  isPolled = false;
  onYield = () => {};
  #arrivesAt = Number.POSITIVE_INFINITY;
  readonly #turns: (() => void)[] = [];
  readonly poller = new Poller({ now: () => this.time, inNextTurn: work => void this.#turns.push(work) } as Clock, {
    hasSpare: () => this.hasSpareCore,
    yield: () => this.onYield(),
  });

  setPolled(isPolled: boolean): void {
    this.isPolled = isPolled;
  }

  poll(): boolean {
    this.time += POLL_COST_MS;
    this.polledMs += POLL_COST_MS;
    if (this.time < this.#arrivesAt) return false;
    this.#arrivesAt = Number.POSITIVE_INFINITY;
    this.poller.arrived();
    return true;
  }

  /** Makes calls whose replies take `waitMs`, with pauses between them. Returns how many replies it polled for. */
  call(count: number, waitMs: number, pauseMs = 0): number {
    let polled = 0;
    for (let i = 0; i < count; i++) {
      this.#arrivesAt = this.time + waitMs;
      this.poller.expect(this);
      this.#turnWhile(() => this.#arrivesAt !== Number.POSITIVE_INFINITY);
      if (this.#arrivesAt === Number.POSITIVE_INFINITY) polled++;
      else {
        // It may sleep only if senders wake it.
        expect(this.isPolled).toBe(false);
        [this.time, this.#arrivesAt] = [Math.max(this.time, this.#arrivesAt), Number.POSITIVE_INFINITY];
        this.poller.arrived();
      }
      this.idle(pauseMs);
    }
    return polled;
  }

  idle(ms: number): void {
    const end = this.time + ms;
    this.#turnWhile(() => this.time < end);
    this.time = Math.max(this.time, end);
  }

  #turnWhile(goesOn: () => boolean): void {
    while (goesOn() && this.#turns.length > 0) {
      const start = this.time;
      this.#turns.shift()!();
      this.longestSliceMs = Math.max(this.longestSliceMs, this.time - start);
    }
  }
}

describe("the poller", () => {
  test("polls for calls in quick succession, in short slices, and stops when they end", () => {
    const thread = new Thread();
    expect(thread.call(1000, 0.1)).toBe(992);
    expect(thread.longestSliceMs).toBeLessThan(0.03);
    const before = thread.polledMs;
    thread.idle(1000);
    expect([thread.polledMs - before < 0.2, thread.isPolled]).toEqual([true, false]);
  });

  test.each([
    ["a caller whose calls are a millisecond apart", 0.1, 0.9],
    ["a worker whose calls are a millisecond apart", 0.9, 0.1],
    ["a caller of slow tasks", 5, 0],
  ])("never polls in %s", (_, waitMs, pauseMs) => {
    const thread = new Thread();
    thread.call(1000, waitMs, pauseMs);
    expect(thread.polledMs).toBe(0);
  });

  test("never polls for short bursts of calls", () => {
    const thread = new Thread();
    for (let i = 0; i < 100; i++) {
      thread.call(5, 0.05);
      thread.idle(1);
    }
    expect(thread.polledMs).toBe(0);
  });

  test("spends under 1% of the time on replies that come too late, and resumes when they come in time", () => {
    const thread = new Thread();
    expect(thread.call(10_000, 0.3)).toBe(0);
    expect(thread.polledMs).toBeLessThan(thread.time / 100);
    thread.call(3000, 0.1);
    expect(thread.call(100, 0.1)).toBe(100);
  });

  test("keeps polling after an occasional late reply", () => {
    const thread = new Thread();
    thread.call(100, 0.1);
    for (let i = 0; i < 20; i++) expect([thread.call(1, 0.3), thread.call(10, 0.1)]).toEqual([0, 10]);
  });

  test("resumes polling at once after a long pause in a long series", () => {
    const thread = new Thread();
    thread.call(100, 0.1, 0);
    thread.idle(5);
    expect(thread.call(10, 0.1)).toBe(10);
  });

  test("offers its core to other threads between two polls", () => {
    const thread = new Thread();
    let yields = 0;
    thread.onYield = () => void yields++;
    const found = thread.call(100, 0.1);
    expect(yields + found).toBe(Math.round(thread.polledMs / POLL_COST_MS));
  });

  test("does not poll without a spare core", () => {
    const thread = new Thread();
    thread.hasSpareCore = false;
    thread.call(1000, 0.1);
    expect(thread.polledMs).toBe(0);
  });

  test("polls a removed source once more, after clearing its mark", () => {
    const thread = new Thread();
    thread.call(100, 0.1);
    const events: unknown[] = [];
    const source = { setPolled: (is: boolean) => void events.push(is), poll: () => events.push("poll") < 0 };
    thread.poller.expect(source);
    thread.poller.remove(source);
    thread.idle(1);
    expect(events).toEqual([true, false, "poll"]);
  });
});

describe("a spare core", () => {
  function systemWith(files: Record<string, string>) {
    const folder = temporaryFolder("system");
    const write = (path: string, text: string) => {
      mkdirSync(dirname(join(folder.path, path)), { recursive: true });
      writeFileSync(join(folder.path, path), text);
    };
    const all = { "proc/stat": "cpu  1\ncpu0 1\ncpu1 1\ncpu2 1\ncpu3 1\n", ...files };
    for (const [path, text] of Object.entries(all)) write(path, text);
    return { ...folder, write };
  }

  const V2 = { "proc/self/cgroup": "0::/pod/app\n", "sys/fs/cgroup/pod/app/cpu.max": "max 100000\n" };
  const V1 = {
    "proc/self/cgroup": "3:cpuset:/a\n2:cpu,cpuacct:/b\n",
    "sys/fs/cgroup/cpu/b/cpu.cfs_period_us": "100000\n",
  };

  test.each([
    [Number.POSITIVE_INFINITY, V2],
    [1.5, { ...V2, "sys/fs/cgroup/pod/cpu.max": "150000 100000\n" }],
    [Number.POSITIVE_INFINITY, { ...V1, "sys/fs/cgroup/cpu/b/cpu.cfs_quota_us": "-1\n" }],
    [1.99, { ...V1, "sys/fs/cgroup/cpu/b/cpu.cfs_quota_us": "199000\n" }],
    [2, { ...V1, "sys/fs/cgroup/cpu/b/cpu.cfs_quota_us": "200000\n" }],
  ])("requires two cores and a CPU quota of at least 2 (quota: %d)", (quota, files) => {
    using system = systemWith(files);
    expect(cpuQuota(system.path)).toBe(quota);
    expect([1, 4].map(cores => new SpareCore(system.path, cores).exists(0))).toEqual([false, quota >= 2]);
  });

  test("is unavailable while runnable threads persistently outnumber the cores", () => {
    using system = systemWith({});
    const spare = new SpareCore(system.path, 2);
    const exists = [4, 5, 4, 5, 5, 5, 9, 4].map((runnable, i) => {
      system.write("proc/loadavg", `0.10 0.20 0.30 ${runnable}/144 1539\n`);
      return spare.exists(50 * i);
    });
    expect(exists).toEqual([true, true, true, true, true, false, false, true]);
  });
});
