// When an update waits, queues and gives up. The clock and the core's answers are scripted, so all times are exact.
import { describe, expect, spyOn, test } from "bun:test";
import { AbortedError, type Store } from "../../../src/index.ts";
import { now, useClock } from "../../../src/runtime/time/clock.ts";
import { PUT_ASYNC_TIMEOUT_MS, TURN_MS, UPDATE_RETRY_MS } from "../../../src/store/timeouts.ts";
import { Turn, Turns } from "../../../src/store/update/turn.ts";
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

const FORMS: [string, (store: Store, change: () => number) => Promise<number>, number][] = [
  ["update", async (store, change) => store.update("n", change), UPDATE_RETRY_MS],
  ["updateAsync", (store, change) => store.updateAsync("n", change), PUT_ASYNC_TIMEOUT_MS],
];

describe.each(FORMS)("%s", (form, update, limitMs) => {
  test("checks for another update's turn before and after its function, without taking a ticket", async () => {
    using script = new Script();
    expect(await script.settle(update(script.store, () => script.polls.length))).toBe(1);
    // With -1, the core also lets it wait for the turns of its own thread.
    const poll = { atMs: 0, ticket: 0, holdMs: 0, blockMs: form === "update" ? 0 : -1 };
    expect([script.polls, script.endedTickets]).toEqual([[poll, poll], []]);
  });

  test.each([TURN_MS.patience - 20, TURN_MS.patience + 50])("waits out another update's %d ms turn", async turnMs => {
    using script = new Script();
    script.isNext = ({ atMs }) => atMs >= turnMs;
    const calls: number[] = [];
    await script.settle(update(script.store, () => calls.push(script.elapsedMs)));
    expect(calls).toHaveLength(1);
    expect(calls[0]).toBeWithin(turnMs, turnMs + TURN_MS.poll);
    const queuedAt = script.polls.find(({ ticket }) => ticket !== 0)?.atMs;
    expect(queuedAt).toBe(turnMs > TURN_MS.patience ? TURN_MS.patience : undefined);
    expect(script.endedTickets).toEqual(script.tickets);
  });

  test("polls at a steady rate during a long wait", async () => {
    using script = new Script();
    script.isNext = ({ atMs }) => atMs >= 500;
    await script.settle(update(script.store, () => 1));
    const times = script.polls.map(({ atMs }) => atMs).filter(atMs => atMs > 300 && atMs < 500);
    expect(new Set(times.slice(1).map((atMs, i) => Math.round(atMs - times[i]!)))).toEqual(new Set([TURN_MS.poll]));
  });

  test("discards its result if another update's turn has begun meanwhile", async () => {
    using script = new Script();
    script.isNext = () => script.polls.length !== 2;
    let calls = 0;
    expect([await script.settle(update(script.store, () => ++calls)), script.store.peek("n")]).toEqual([2, 2]);
  });

  test.each([0, 20])("queues once its attempts have wasted enough time, not counting a wait of %d ms", async waitMs => {
    using script = new Script();
    script.isNext = ({ atMs }) => atMs >= waitMs;
    const durations = [TURN_MS.wasted / 2, TURN_MS.wasted / 2, 30, 5];
    const holds: number[] = [];
    const change = () => {
      holds.push(script.polls.at(-1)!.holdMs);
      if (durations.length > 0) script.loseAfter(durations.shift()!);
      return 1;
    };
    await script.settle(update(script.store, change));
    expect(holds).toEqual([0, 0, ...[TURN_MS.wasted, 60, 60].map(ms => ms + TURN_MS.slack)]);
    expect([script.tickets.length, script.endedTickets]).toEqual([1, script.tickets]);
  });

  test.each([
    ["its time is up", limitMs / 20, 20],
    ["it has lost ten attempts in its own turn", limitMs, 11],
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
  expect(script.store.update("n", () => script.elapsedMs)).toBe(3 * TURN_MS.poll);
});

test("updateAsync with a timeout keeps trying until then", async () => {
  using script = new Script();
  const timeoutMs = 3 * PUT_ASYNC_TIMEOUT_MS;
  const updating = script.store.updateAsync("n", () => script.loseAfter(timeoutMs / 60), { timeout: timeoutMs });
  await expect(script.settle(updating)).rejects.toThrow(/kept changing until the timeout/);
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
  await clock.advance(100 + TURN_MS.poll);
  script.isNext = () => true;
  expect(await script.settle(Promise.all([aborted, late, last]))).toEqual([
    expect.any(AbortedError),
    expect.objectContaining({ code: "ERR_PLASMID_TIMED_OUT" }),
    1,
  ]);
  expect([script.tickets.length, script.endedTickets]).toEqual([3, script.tickets]);
});

test("only the first of a Store's queued asynchronous updates polls, and it is woken when a turn ends", async () => {
  using script = new Script();
  const { segment, refs, gc } = script.store.internals;
  const turns = new Turns(segment, refs, gc);
  const begun: Turn[] = [];
  const enqueue = async () => {
    const turn = new Turn(turns, "n");
    void turn.waitAsync({}, Infinity)!.then(() => begun.push(turn));
    await script.clock.advance(2 * TURN_MS.patience);
    return turn;
  };
  script.isNext = () => false;
  const queued = [await enqueue(), await enqueue()];
  expect(script.tickets).toHaveLength(1);
  script.isNext = ({ ticket }) => ticket === script.tickets[script.endedTickets.length];
  await script.clock.advance(TURN_MS.poll);
  queued.push(await enqueue());
  expect([begun.length, script.tickets.length]).toEqual([1, 2]);
  for (const [i, turn] of queued.entries()) {
    expect([begun.length, begun.indexOf(turn)]).toEqual([i + 1, i]);
    turn[Symbol.dispose]();
    await script.clock.advance(0);
  }
  expect(turns.queues.size).toBe(0);
});
