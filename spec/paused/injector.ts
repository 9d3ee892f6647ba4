import { expect } from "bun:test";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { LockTimeoutError, type Store } from "../../src/index.ts";
import { Code } from "../../src/native/code.ts";
import { directory } from "../store/fresh.ts";
import { LOCK_AT } from "../store/lock-holder.ts";

export const lockTimeoutMs = 20;

/** The index of `progress` among the words from `LOCK_AT` on. */
const PROGRESS = 6;
/** A pause ends after this long at the latest, because pending waits outlast it. */
const PAUSE_MS = 3 * lockTimeoutMs;

/** A pause before one of these is the same as a pause before the next call. */
const LOCK_FREE =
  /^plasmid_(clock_ms|detail|error_\w+|wait_briefly|lock_(timeout|progress)|is_bound|(turn_|collect|wake_|write_)\w*|unwatch|events|woken|lookup_done|group_of|tokens|share)$/;
/** These give up long before the timeout. */
const BRIEF = /^plasmid_(claim_holds|claim_awaited|await_resident)$/;

/** Makes a store's lock look as if a live process held it. */
export class StuckLock {
  readonly #word: Int32Array;
  readonly #owner: number;
  #isStuck = false;

  constructor(store: Store, storeDirectory = directory) {
    const file = readdirSync(storeDirectory).find(name => decodeURIComponent(name).startsWith(store.name))!;
    this.#word = new Int32Array(Bun.mmap(join(storeDirectory, file), { size: 4096 }).buffer, LOCK_AT, PROGRESS + 1);
    this.#owner = store.internals.structures.clientId();
  }

  get isStuck(): boolean {
    return this.#isStuck;
  }

  /** The client id of the lock's owner, or 0. */
  get owner(): number {
    return Atomics.load(this.#word, 0) & 0x7fffffff;
  }

  pause(): void {
    while (Atomics.compareExchange(this.#word, 0, 0, this.#owner) !== 0);
    this.#isStuck = true;
  }

  /** Does what an owner does as it works through a recovery. */
  reportProgress(): void {
    Atomics.add(this.#word, PROGRESS, 1);
  }

  resume(): void {
    if (this.#isStuck) Atomics.store(this.#word, 0, 0);
    this.#isStuck = false;
  }
}

/** Repeats work that is not under test. On a busy machine, this process's own threads can outlast the short timeout. */
export async function patiently<T>(work: () => T | Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!(error instanceof LockTimeoutError)) throw error;
    }
  }
}

/** Wraps one call of the library, and checks that it waits for at most one timeout. */
export type Call = <T>(work: () => T) => Promise<Awaited<T>>;

export interface Scenario {
  prepare?(): unknown;
  /** Ends at its first LockTimeoutError. */
  run(call: Call): Promise<unknown>;
  /** Runs once the lock is free again. */
  check(): unknown;
}

/** Runs a scenario with the lock stuck from its first call into the core, then from the second, and so on. */
export async function pauseAtEachCall(store: Store, scenario: Scenario): Promise<void> {
  const lock = new StuckLock(store);
  const core = store.internals.segment.core as unknown as Record<string, (...args: unknown[]) => unknown>;
  const originals = Object.entries(core).filter(([name]) => name.startsWith("plasmid_"));
  let callsLeft = 0;
  let timer: Timer | undefined;
  // Counts waits by the rules of plasmid.h, which the core's own tests check.
  let timeouts = 0;
  let isUnread = false;
  let isBrief = false;
  const intercept = (name: string, original: (...args: unknown[]) => unknown, args: unknown[]) => {
    if (!LOCK_FREE.test(name) && --callsLeft === 0) {
      lock.pause();
      timer = setTimeout(() => lock.resume(), PAUSE_MS);
    }
    const result = original(...args);
    if (name === "plasmid_detail") isUnread = false;
    if (name === "plasmid_wait_briefly") isBrief = args[0] !== 0;
    if (result === Code.LOCK_TIMEOUT && lock.isStuck && !isBrief && !isUnread && !BRIEF.test(name)) {
      timeouts++;
      isUnread = true;
    }
    return result;
  };
  const call = async <T>(work: () => T): Promise<Awaited<T>> => {
    const before = timeouts;
    try {
      return await work();
    } finally {
      expect(timeouts - before, String(work)).toBeLessThanOrEqual(1);
    }
  };
  for (const [name, original] of originals) core[name] = (...args) => intercept(name, original, args);
  try {
    let pauses = 0;
    for (let hasPaused = true; hasPaused; pauses++) {
      await patiently(() => scenario.prepare?.());
      callsLeft = pauses + 1;
      isUnread = false;
      await scenario.run(call).catch(error => expect(error).toBeInstanceOf(LockTimeoutError));
      hasPaused = callsLeft <= 0;
      callsLeft = 0;
      clearTimeout(timer);
      lock.resume();
      await patiently(() => scenario.check());
      await patiently(() => store.check());
    }
    expect(pauses).toBeGreaterThan(1);
  } finally {
    lock.resume();
    Object.assign(core, Object.fromEntries(originals));
  }
}
