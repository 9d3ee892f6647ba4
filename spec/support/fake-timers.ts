import { jest } from "bun:test";

/** Installed fake timers. */
export interface FakeTimers extends Disposable {
  advance(ms: number): void;
}

function installBun(): FakeTimers {
  jest.useFakeTimers();
  return { advance: ms => void jest.advanceTimersByTime(ms), [Symbol.dispose]: () => void jest.useRealTimers() };
}

/** Replaces the globals. `isSinon`: the clock is a property of `setTimeout`, as with @sinonjs/fake-timers; otherwise it is `performance.now`. */
function replaceGlobals(isSinon: boolean): FakeTimers {
  const { setTimeout, clearTimeout, setImmediate } = globalThis;
  const { now } = performance;
  const timers = new Set<{ at: number; work(): void }>();
  let time = 0;
  const start = (work: () => void, ms = 0) => {
    const timer = { at: time + ms, work };
    timers.add(timer);
    return timer;
  };
  Object.assign(globalThis, { setTimeout: start, setImmediate: start, clearTimeout: timers.delete.bind(timers) });
  if (isSinon) Object.assign(start, { clock: { hrtime: () => [Math.floor(time / 1000), (time % 1000) * 1e6] } });
  else performance.now = () => time;
  return {
    advance(ms) {
      time += ms;
      for (const timer of timers) if (timer.at <= time && timers.delete(timer)) timer.work();
    },
    [Symbol.dispose]() {
      Object.assign(globalThis, { setTimeout, clearTimeout, setImmediate });
      performance.now = now;
    },
  };
}

/** The ways in which tests install fake timers. */
export const FAKE_TIMERS: Record<string, () => FakeTimers> = {
  "bun:test": installBun,
  "a sinon clock": () => replaceGlobals(true),
  "replaced globals": () => replaceGlobals(false),
};
