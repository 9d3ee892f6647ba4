// When an update waits, queues and gives up. The clock and the core's answers are scripted, so all times are exact.
import { describe, expect, spyOn, test } from "bun:test";
import { AbortedError, type Store } from "../../../src/index.ts";
import { now, useClock } from "../../../src/runtime/time/clock.ts";
import { TURN_MS, UPDATE_RETRY_MS } from "../../../src/store/timeouts.ts";
import { SimulatedClock } from "../../support/simulated-clock.ts";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();

/** Far from 0, so that a duration measured from an unset start stands out. */
const START_MS = 1_000_000;
const MAX_POLLS = 2000;

/** One call of `plasmid_turn_wait`. */
interface Poll {
  readonly atMs: number;
  readonly ticket: number;
  readonly holdMs: number;
  readonly blockMs: number;
}

/** A store whose queue of turns is replaced by `isNext`. */
class Script implements Disposable {
  readonly store = freshStore();
  readonly clock = new SimulatedClock();
  readonly polls: Poll[] = [];
  readonly endedTickets: number[] = [];
  isNext: (poll: Poll) => boolean = () => true;
  readonly #replacements = new DisposableStack();
  #blockedMs = 0;

  constructor() {
    const { clock } = this;
    const { core } = this.store.internals.segment;
    const wait = (_at: unknown, _nameBytes: number, ticket: number, holdMs: number, blockMs: number) => {
      const poll = { atMs: this.elapsedMs, ticket, holdMs, blockMs };
      if (this.polls.push(poll) > MAX_POLLS) throw new Error("the update polls without end");
      if (this.isNext(poll)) return 1;
      this.block(Math.max(0, blockMs));
      return 0;
    };
    const end = (_at: unknown, ticket: number) => {
      this.endedTickets.push(ticket);
      return 0;
    };
    this.#replacements.use(spyOn(core, "plasmid_turn_wait").mockImplementation(wait as never));
    this.#replacements.use(spyOn(core, "plasmid_turn_end").mockImplementation(end as never));
    this.#replacements.use(
      useClock({
        now: () => START_MS + clock.now() + this.#blockedMs,
        startTimeout: (work, ms) => clock.startTimeout(work, ms),
        inNextTurn: work => clock.inNextTurn(work),
      }),
    );
  }

  get elapsedMs(): number {
    return now() - START_MS;
  }

  /** The tickets that have polled, in order. */
  get tickets(): number[] {
    return [...new Set(this.polls.map(({ ticket }) => ticket))].filter(ticket => ticket !== 0);
  }

  /** Lets time pass without running timers. */
  block(ms: number): void {
    this.#blockedMs += ms;
  }

  /** Takes `ms`, and makes the current attempt fail. */
  loseAfter(ms: number): number {
    this.block(ms);
    this.store.put(0, { name: "n", replace: true })[Symbol.dispose]();
    return ms;
  }

  /** Lets an update lose once. Its attempts take `ms` each. */
  async collide(ms: number): Promise<void> {
    let calls = 0;
    const change = () => {
      if (calls++ === 0) return this.loseAfter(ms);
      this.block(ms);
      return 0;
    };
    this.store.update("n", change);
    await this.clock.advance(0);
    this.block(TURN_MS.slice);
    this.polls.length = this.endedTickets.length = 0;
  }

  /** Runs the timers of one second, within which `work` must settle. */
  async settle<T>(work: Promise<T>): Promise<T> {
    let isSettled = false;
    void Promise.allSettled([work]).then(() => (isSettled = true));
    await this.clock.advance(1000);
    if (!isSettled) throw new Error("the update is still waiting");
    return await work;
  }

  [Symbol.dispose](): void {
    this.#replacements.dispose();
  }
}

const FORMS: [string, (store: Store, change: () => number) => Promise<number>][] = [
  ["update", async (store, change) => store.update("n", change)],
  ["updateAsync", (store, change) => store.updateAsync("n", change)],
];

describe.each(FORMS)("%s", (form, update) => {
  const pollMs = form === "update" ? TURN_MS.poll.blocking : TURN_MS.poll.async;

  test("checks for another update's turn before and after its function, without taking a ticket", async () => {
    using script = new Script();
    expect(await script.settle(update(script.store, () => script.polls.length))).toBe(1);
    // With -1, the core also lets it wait for the turns of its own thread.
    const poll = { atMs: 0, ticket: 0, holdMs: 0, blockMs: form === "update" ? 0 : -1 };
    expect([script.polls, script.endedTickets]).toEqual([[poll, poll], []]);
  });

  test.each([
    ["at once", 1, 30, 0],
    ["not at all if it is cheap", 0.001, TURN_MS.patience - 20, undefined],
    ["late if it is cheap", 0.001, TURN_MS.patience + 50, TURN_MS.patience],
  ])("waits out another update's turn, and queues %s", async (_, attemptMs, turnMs, queuesAtMs) => {
    using script = new Script();
    await script.collide(attemptMs);
    const begin = script.elapsedMs;
    script.isNext = ({ atMs }) => atMs - begin >= turnMs;
    const calls: number[] = [];
    await script.settle(update(script.store, () => calls.push(script.elapsedMs - begin)));
    expect(calls).toHaveLength(1);
    expect(calls[0]).toBeWithin(turnMs, turnMs + pollMs + 1);
    const queuedAt = script.polls.find(({ ticket }) => ticket !== 0)?.atMs;
    if (queuesAtMs === undefined) expect(queuedAt).toBeUndefined();
    else expect(queuedAt! - begin).toBeWithin(queuesAtMs, queuesAtMs + pollMs + 1);
    expect(script.endedTickets).toEqual(script.tickets);
  });

  test("polls at a steady rate during a long wait", async () => {
    using script = new Script();
    script.isNext = ({ atMs }) => atMs >= 500;
    await script.settle(update(script.store, () => 1));
    const times = script.polls.map(({ atMs }) => atMs).filter(atMs => atMs > 300 && atMs < 500);
    expect(new Set(times.slice(1).map((atMs, i) => Math.round(atMs - times[i]!)))).toEqual(new Set([pollMs]));
  });

  test("discards its result if another update's turn has begun meanwhile", async () => {
    using script = new Script();
    script.isNext = () => script.polls.length !== 2;
    let calls = 0;
    expect([await script.settle(update(script.store, () => ++calls)), script.store.peek("n")]).toEqual([2, 2]);
  });

  async function holdsOf(script: Script, lostMs: number[]): Promise<number[]> {
    const holds: number[] = [];
    const change = () => {
      holds.push(script.polls.at(-1)!.holdMs);
      if (lostMs.length > 0) script.loseAfter(lostMs.shift()!);
      return 1;
    };
    await script.settle(update(script.store, change));
    return holds;
  }

  test("queues after one failed attempt, for a turn that fits its longest", async () => {
    using script = new Script();
    expect(await holdsOf(script, [1, 30, 5])).toEqual([0, ...[2, 60, 60].map(ms => ms + TURN_MS.slack)]);
    expect([script.tickets.length, script.endedTickets]).toEqual([1, script.tickets]);
  });

  test("races on if it is cheap, until its attempts have wasted enough time", async () => {
    using script = new Script();
    const holds = await holdsOf(script, Array(64).fill(TURN_MS.wasted / 64));
    expect(holds).toEqual([...Array(64).fill(0), TURN_MS.slack + 1]);
  });

  test.each([
    [2, 6 + TURN_MS.brief],
    [500, TURN_MS.slack],
  ])("after attempts of %d ms, gets a first turn of %d ms", async (attemptMs, holdMs) => {
    using script = new Script();
    await script.collide(attemptMs);
    script.isNext = () => script.polls.length > 1;
    expect(await holdsOf(script, [])).toEqual([holdMs]);
  });

  test.each([
    ["follow each other closely share a turn for one slice", 0, TURN_MS.slice],
    ["pause in between hand over each turn", 3, 1],
  ])("updates that %s", async (_, pauseMs, updatesPerTurn) => {
    using script = new Script();
    await script.collide(0.125);
    script.isNext = ({ ticket }) => ticket !== 0;
    const tickets: number[] = [];
    const change = () => {
      script.block(0.125);
      return tickets.push(script.polls.at(-1)!.ticket);
    };
    const run = async () => {
      for (let i = 0; i < 32 * TURN_MS.slice; i++, script.block(pauseMs)) await update(script.store, change);
    };
    await script.settle(run());
    const counts = Object.values(Object.groupBy(tickets, ticket => ticket)).map(group => group!.length);
    expect(counts.at(-2)).toBe(pauseMs === 0 ? 8 * updatesPerTurn : updatesPerTurn);
    expect(script.endedTickets).toEqual(script.tickets);
  });

  test.each([
    [40, 20],
    [200, TURN_MS.maxSlice],
  ])("after a wait of %d ms, updates share a turn for %d ms", async (waitMs, sliceMs) => {
    using script = new Script();
    await script.collide(0.125);
    const drawnAt = new Map<number, number>();
    script.isNext = ({ ticket, atMs }) => ticket !== 0 && atMs >= drawnAt.getOrInsert(ticket, atMs) + waitMs;
    const tickets: number[] = [];
    const change = () => {
      script.block(0.125);
      return tickets.push(script.polls.at(-1)!.ticket);
    };
    const run = async () => {
      for (let i = 0; i < 16 * sliceMs + 1; i++) await update(script.store, change);
    };
    await script.settle(run());
    const counts = Object.values(Object.groupBy(tickets, ticket => ticket)).map(group => group!.length);
    expect(counts.at(-2)).toBe(8 * sliceMs);
  });

  test.each([
    ["its time is up", UPDATE_RETRY_MS / 20, 20],
    ["it has lost ten attempts in its own turn", UPDATE_RETRY_MS, 11],
  ])("gives up only when %s", async (_, attemptMs, attempts) => {
    using script = new Script();
    let calls = 0;
    const change = () => {
      script.loseAfter(attemptMs);
      return ++calls;
    };
    await expect(script.settle(update(script.store, change))).rejects.toThrow(/changed during every attempt/);
    expect([calls, script.endedTickets]).toEqual([attempts, script.tickets]);
  });
});

test("a blocked update serves requests to collect garbage, which the turn's holder may be waiting for", () => {
  using script = new Script();
  using serve = spyOn(script.store.internals.gc, "serveRequest");
  script.isNext = () => serve.mock.calls.length >= 3;
  expect(script.store.update("n", () => script.elapsedMs)).toBe(3 * TURN_MS.poll.blocking);
});

test("updateAsync with a timeout keeps trying until then", async () => {
  using script = new Script();
  const timeoutMs = 3 * UPDATE_RETRY_MS;
  const updating = script.store.updateAsync("n", () => script.loseAfter(timeoutMs / 60), { timeout: timeoutMs });
  await expect(script.settle(updating)).rejects.toThrow(/changed during every attempt/);
  expect(script.polls.at(-1)!.atMs).toBe(timeoutMs);
});

test("queued asynchronous updates leave the queue when they are aborted or time out", async () => {
  using script = new Script();
  const { store, clock } = script;
  script.isNext = () => false;
  const controller = new AbortController();
  const [aborted, late] = [{ signal: controller.signal }, { timeout: 200 }].map(options =>
    store.updateAsync("n", () => expect.unreachable(), options).catch(error => error),
  );
  const last = store.updateAsync("n", () => 1);
  await clock.advance(100);
  controller.abort();
  await clock.advance(100 + TURN_MS.poll.async);
  script.isNext = () => true;
  expect(await script.settle(Promise.all([aborted, late, last]))).toEqual([
    expect.any(AbortedError),
    expect.objectContaining({ code: "ERR_PLASMID_TIMED_OUT" }),
    1,
  ]);
  expect([script.tickets.length, script.endedTickets]).toEqual([3, script.tickets]);
});

test("only the first of a Store's waiting asynchronous updates has a ticket, and it asks for a wake-up", async () => {
  using script = new Script();
  script.isNext = () => false;
  const updates = Array.from({ length: 5 }, () => script.store.updateAsync<number>("n", (count = 0) => count + 1));
  await script.clock.advance(100);
  expect([script.tickets.length, script.polls.at(-1)!.blockMs]).toEqual([1, -2]);
  script.isNext = () => true;
  expect(await script.settle(Promise.all(updates))).toEqual([1, 2, 3, 4, 5]);
  expect([script.tickets.length, script.endedTickets]).toEqual([1, script.tickets]);
});

test("an update that blocks first ends the turns that its Store has kept", async () => {
  using script = new Script();
  await script.collide(1);
  script.isNext = ({ ticket }) => ticket !== 0;
  script.store.update("n", () => 1);
  expect(script.endedTickets).toEqual([]);
  script.store.update("other", () => script.endedTickets.length);
  expect(script.store.peek("other")).toBe(1);
});
