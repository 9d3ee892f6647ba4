import { expect, test } from "bun:test";
import type { Store } from "../../src/index.ts";
import { listLocks } from "../../src/sync/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { pauseOutsideLock } from "../support/pause.ts";
import { Actor } from "./actor.ts";

cleanUpAfterEach();

const PROCESSES = 3;
/** As in claims.c: a waiter that ignores its wake-up for this long is skipped. */
const WAKE_MS = 100;

/** A process and its state in the model. */
interface Party {
  actor: Actor;
  state: "idle" | "waits" | "owns";
  isStopped: boolean;
  /** Whether it has been skipped, and may not have polled since. */
  mayBeLate?: boolean;
  /** The next permit that it gets. */
  granted?: Promise<number | undefined>;
}

type Act = "use" | "try" | "kill" | "stop";

const step = fc.record({
  who: fc.nat(PROCESSES - 1),
  act: fc.constantFrom<Act>("use", "use", "use", "use", "try", "kill", "stop"),
});

/** The processes. They outlive a run, and spare processes replace those that are killed. */
const cast: Actor[] = [];
const spare: Promise<Actor>[] = [];

async function replace(who: number): Promise<Actor> {
  while (spare.length < 3) spare.push(new Actor().begin());
  cast[who] = await spare.shift()!;
  return cast[who];
}

/** Runs the steps, and compares the store with the model after each step. */
class Run {
  readonly #store: Store;
  readonly #name: string;
  readonly #permits: number;
  readonly #parties: Party[] = [];
  /** In the order of their arrival. */
  #waiters: Party[] = [];
  #lastToken = 0;

  constructor(store: Store, permits: number) {
    this.#store = store;
    this.#permits = permits;
    this.#name = permits === 1 ? "job" : `job:${permits}`;
  }

  async begin(): Promise<void> {
    for (let i = 0; i < PROCESSES; i++) this.#parties.push(await this.#newParty(cast[i] ?? (await replace(i))));
  }

  async does(who: number, act: Act): Promise<void> {
    const since = performance.now();
    const party = this.#parties[who]!;
    if (act === "kill") {
      await party.actor.kill();
      this.#waiters = this.#waiters.filter(waiter => waiter !== party);
      this.#parties[who] = await this.#newParty(await replace(who));
    } else if (act === "stop") {
      party.isStopped = !party.isStopped;
      if (party.isStopped) pauseOutsideLock(party.actor.pid, this.#store);
      else party.actor.signal("SIGCONT");
    } else if (!party.isStopped) {
      await this.#use(party, act);
    }
    await this.#settle(since);
  }

  end(): void {
    for (const { actor, isStopped } of this.#parties) if (isStopped) actor.signal("SIGCONT");
  }

  async #newParty(actor: Actor): Promise<Party> {
    await actor.ask("open", this.#store.name);
    return { actor, state: "idle", isStopped: false };
  }

  async #use(party: Party, act: "use" | "try"): Promise<void> {
    const { actor, state } = party;
    if (state === "owns") {
      party.state = "idle";
      await actor.ask("release", this.#name);
    } else if (state === "idle" && act === "try") {
      const { token } = await actor.ask("try", this.#name);
      // A stopped waiter is passed over only after a while, so either answer is right then.
      if (this.#waiters.length === 0) expect(token !== undefined).toBe(this.#free > 0);
      if (token !== undefined) this.#owns(party, token);
    } else if (state === "idle") {
      party.granted = actor.ask("acquire", this.#name).then(({ token }) => token);
      party.state = "waits";
      party.mayBeLate = false;
      this.#waiters.push(party);
      // The next step must find this caller in the list.
      const isThere = ({ pid }: { pid: number }) => pid === actor.pid;
      while (!listLocks(this.#store).some(({ owners, waiters }) => [...owners, ...waiters].some(isThere)))
        await Bun.sleep(1);
    }
  }

  get #free(): number {
    return this.#permits - this.#parties.filter(({ state }) => state === "owns").length;
  }

  #owns(party: Party, token: number): void {
    expect(token).toBeGreaterThan(this.#lastToken);
    this.#lastToken = token;
    party.state = "owns";
    expect(this.#free).toBeGreaterThanOrEqual(0);
  }

  /** Free permits go to the first waiters that are not stopped. */
  async #settle(since: number): Promise<void> {
    while (this.#free > 0) {
      for (const waiter of this.#waiters) waiter.mayBeLate ||= waiter.isStopped;
      const running = this.#waiters.filter(({ isStopped }) => !isStopped);
      if (running.length === 0) break;
      const [next, token] = await Promise.race(running.map(async one => [one, await one.granted!] as const));
      // Under load, a running waiter can miss its wake-up by `WAKE_MS`, and the core then skips it.
      for (const skipped of running.slice(0, running.indexOf(next))) {
        if (!skipped.mayBeLate) expect(performance.now() - since).toBeGreaterThan(WAKE_MS - 3);
        skipped.mayBeLate = true;
      }
      this.#waiters = this.#waiters.filter(waiter => waiter !== next);
      this.#owns(next, token!);
    }
    const [lock] = listLocks(this.#store);
    const pidsOf = (parties: Party[]) => parties.map(({ actor }) => actor.pid);
    const owners = this.#parties.filter(({ state }) => state === "owns");
    expect(lock?.owners.map(({ pid }) => pid).sort() ?? []).toEqual(pidsOf(owners).sort());
    expect(lock?.waiters.map(({ pid }) => pid) ?? []).toEqual(pidsOf(this.#waiters));
  }
}

/** The owner is killed while the first waiter is stopped. */
const STOPPED_HEIR: { who: number; act: Act }[] = [
  { who: 0, act: "use" },
  { who: 1, act: "use" },
  { who: 1, act: "stop" },
  { who: 2, act: "use" },
  { who: 0, act: "kill" },
  { who: 1, act: "stop" },
];

test("permits are granted in order, whichever processes are killed or stopped", async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 5, maxLength: 25 }), fc.constantFrom(1, 1, 2), async (steps, permits) => {
      const run = new Run(freshStore(), permits);
      await run.begin();
      try {
        for (const { who, act } of steps) await run.does(who, act);
      } finally {
        run.end();
      }
    }),
    { numRuns: scaled(4, 12), endOnFailure: true, examples: [[STOPPED_HEIR, 1]] },
  );
  // `cleanUpAfterEach` cannot kill processes that have not started yet.
  await Promise.all(spare);
}, 120_000);
