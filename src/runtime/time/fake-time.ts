import { unixMs } from "../process/process.ts";
import { isNative } from "../values/is-native.ts";
import { now } from "./clock.ts";
import { areClocksStopped, areTimersReplaced } from "./real-clock.ts";

/** A margin added when switching between real and fake time, so that rounding never makes time go backwards. */
const RESOLUTION_MS = 1;

/** The time from one installation of fake timers to their removal. */
interface FakePeriod {
  /** Identifies the fake timers. */
  readonly source: unknown;
  /** The fake clock's time at the start of the period, in milliseconds. */
  readonly start: number;
  /** Milliseconds by which the test has advanced the fake clock. */
  elapsed: number;
  /** What each `SharedClock` read at the start of the period, keyed by the clock's id. */
  readonly origins: Map<string, number>;
}

let period: FakePeriod | undefined;

/** The values of `performance.timeOrigin` and the real Unix time at the previous call of `wasReinstalled`. */
let lastOrigin = 0;
let lastReadAt = 0;

/** Returns the current `FakePeriod`, or undefined unless fake timers that also fake a clock are installed. */
function fakePeriod(): FakePeriod | undefined {
  if (areTimersReplaced()) return readFakeClock();
  period = undefined;
  return undefined;
}

function readFakeClock(): FakePeriod | undefined {
  const { performance, setTimeout } = globalThis;
  if (areClocksStopped()) {
    if (wasReinstalled()) period = undefined;
    return advance(areClocksStopped, performance.now(), 0);
  }
  // Handle @sinonjs/fake-timers, which Jest and Vitest use. It does not always fake `performance`.
  const { clock } = setTimeout as { clock?: { hrtime?(): [number, number] } };
  if (typeof clock?.hrtime === "function") {
    const [seconds, nanoseconds] = clock.hrtime();
    return advance(clock, seconds * 1000 + nanoseconds / 1e6, 0);
  }
  if (isNative(performance.now)) {
    period = undefined;
    return undefined;
  }
  // Other fake timer libraries start their clock at zero or at the real time.
  const reading = performance.now();
  return advance(performance.now, reading, Math.min(reading, now()));
}

// Whether bun:test's fake timers were installed again since the last call. Each installation sets `timeOrigin` to the
// current real time, whereas `setSystemTime` sets it to an arbitrary time.
function wasReinstalled(): boolean {
  const { timeOrigin } = globalThis.performance;
  const realTime = unixMs();
  const isNew = timeOrigin !== lastOrigin && timeOrigin >= lastReadAt - 1 && timeOrigin <= realTime + 1;
  lastOrigin = timeOrigin;
  lastReadAt = realTime;
  return isNew;
}

function advance(source: unknown, reading: number, start: number): FakePeriod {
  if (period === undefined || period.source !== source || reading - period.start < period.elapsed) {
    period = { source, start, elapsed: 0, origins: new Map() };
  }
  period.elapsed = reading - period.start;
  return period;
}

/** Returns a function that reports the ms elapsed since this call: real or fake time, whichever is greater. */
export function startStopwatch(): () => number {
  const start = now();
  const first = fakePeriod();
  const fakeStart = first?.elapsed ?? 0;
  return () => Math.max(now() - start, first !== undefined && first === fakePeriod() ? first.elapsed - fakeStart : 0);
}

/**
 * The clock of a cache or rate limiter, in milliseconds. Under fake timers it moves only when the test advances them.
 * How far it has run ahead of real time is kept in shared memory, so it never goes back and all processes agree.
 */
export class SharedClock {
  readonly #id: string;
  readonly #realTime: () => number;
  #lead: Float64Array | Uint32Array;

  /** `id` names the cache or limiter. `realTime` is machine-wide. `lead[0]` is the shared offset from it, in ms. */
  constructor(id: string, realTime: () => number, lead: Float64Array | Uint32Array) {
    this.#id = id;
    this.#realTime = realTime;
    this.#lead = lead;
    // Start from the current time, ignoring how far the test advanced its fake timers before this clock existed.
    const fake = fakePeriod();
    if (fake !== undefined) fake.origins.getOrInsert(id, this.#origin() - fake.elapsed);
  }

  /** Stops using the shared offset, whose memory is about to be released. */
  close(): void {
    this.#lead = this.#lead.slice();
  }

  read(): number {
    return this.fakeTime() ?? this.running();
  }

  /** Returns the time as seen by threads without fake timers. */
  running(): number {
    return this.#realTime() + this.#lead[0]!;
  }

  /** Returns the time under fake timers, or undefined if none are installed. */
  fakeTime(): number | undefined {
    const fake = fakePeriod();
    // The offset is gone once its store is closed.
    if (fake === undefined || this.#lead.length === 0) return undefined;
    const time = fake.origins.getOrInsert(this.#id, this.#origin()) + fake.elapsed;
    const lead = Math.ceil(time - this.#realTime()) + RESOLUTION_MS;
    if (lead > this.#lead[0]!) this.#lead[0] = lead;
    return time;
  }

  // Returns this clock's starting value under fake timers: a whole number, so that rounding cannot delay an expiry.
  #origin(): number {
    return Math.ceil(this.running()) + RESOLUTION_MS;
  }
}
