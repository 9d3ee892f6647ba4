import { now } from "./clock.ts";
import { isNative } from "./is-native.ts";
import { areTimersReplaced } from "./real-clock.ts";
import { areClocksStopped, unixMs } from "./stopped-clocks.ts";

/** The resolution of `now` under bun:test's fake timers. A clock adds it at each switch, so that it never goes back. */
const RESOLUTION_MS = 1;

/** The period from one installation of fake timers to their removal. */
interface FakeSession {
  /** Identifies the fake timers. */
  readonly source: unknown;
  /** Their reading at the start. */
  readonly start: number;
  /** Milliseconds by which the test has advanced them. */
  elapsed: number;
  /** The time of each `SharedClock` at the start, by its id. */
  readonly origins: Map<string, number>;
}

let session: FakeSession | undefined;

/** `performance.timeOrigin` and the real Unix time at the last reading of bun:test's fake clock. */
let lastOrigin = 0;
let lastReadAt = 0;

/** The session of the fake timers that are installed now, if they have a clock. */
function fakeSession(): FakeSession | undefined {
  if (areTimersReplaced()) return readFakeClock();
  session = undefined;
  return undefined;
}

function readFakeClock(): FakeSession | undefined {
  const { performance, setTimeout } = globalThis;
  if (areClocksStopped()) {
    if (wasReinstalled()) session = undefined;
    return advance(Bun, performance.now(), 0);
  }
  // @sinonjs/fake-timers, which Jest and Vitest use. It may leave `performance` alone.
  const { clock } = setTimeout as { clock?: { hrtime?(): [number, number] } };
  if (typeof clock?.hrtime === "function") {
    const [seconds, nanoseconds] = clock.hrtime();
    return advance(clock, seconds * 1000 + nanoseconds / 1e6, 0);
  }
  if (isNative(performance.now)) {
    session = undefined;
    return undefined;
  }
  // Other replacements start at zero or at the real time.
  const reading = performance.now();
  return advance(performance.now, reading, Math.min(reading, now()));
}

// bun:test restarts its clock at each installation, and sets `timeOrigin` to the real time. `setSystemTime` sets it to another time.
function wasReinstalled(): boolean {
  const { timeOrigin } = globalThis.performance;
  const realTime = unixMs();
  const isNew = timeOrigin !== lastOrigin && timeOrigin >= lastReadAt - 1 && timeOrigin <= realTime + 1;
  lastOrigin = timeOrigin;
  lastReadAt = realTime;
  return isNew;
}

function advance(source: unknown, reading: number, start: number): FakeSession {
  if (session === undefined || session.source !== source || reading - session.start < session.elapsed) {
    session = { source, start, elapsed: 0, origins: new Map() };
  }
  session.elapsed = reading - session.start;
  return session;
}

/** Returns a function that measures the milliseconds since this call: on the real or the fake clock, whichever is further. */
export function startStopwatch(): () => number {
  const start = now();
  const first = fakeSession();
  const fakeStart = first?.elapsed ?? 0;
  return () => Math.max(now() - start, first !== undefined && first === fakeSession() ? first.elapsed - fakeStart : 0);
}

/**
 * The clock of a cache or rate limiter, in milliseconds. Under fake timers it moves only when the test advances them. It keeps that lead over the
 * real clock afterwards, in shared memory: so it never goes back, and other processes agree with it.
 */
export class SharedClock {
  readonly #id: string;
  readonly #realTime: () => number;
  readonly #lead: Float64Array | Uint32Array;

  /** `id`: identifies the shared structure. `realTime`: a clock that all processes share. `lead`: one word of the structure. */
  constructor(id: string, realTime: () => number, lead: Float64Array | Uint32Array) {
    this.#id = id;
    this.#realTime = realTime;
    this.#lead = lead;
    // What a test has advanced before it opens the structure does not count.
    const fake = fakeSession();
    if (fake !== undefined) fake.origins.getOrInsert(id, this.#origin() - fake.elapsed);
  }

  read(): number {
    return this.fakeTime() ?? this.running();
  }

  /** The time of threads without fake timers. */
  running(): number {
    return this.#realTime() + this.#lead[0]!;
  }

  /** Undefined without fake timers. */
  fakeTime(): number | undefined {
    const fake = fakeSession();
    if (fake === undefined) return undefined;
    const time = fake.origins.getOrInsert(this.#id, this.#origin()) + fake.elapsed;
    const lead = Math.ceil(time - this.#realTime()) + RESOLUTION_MS;
    if (lead > this.#lead[0]!) this.#lead[0] = lead;
    return time;
  }

  // A whole number, so that no rounding error delays an expiry.
  #origin(): number {
    return Math.ceil(this.running()) + RESOLUTION_MS;
  }
}
