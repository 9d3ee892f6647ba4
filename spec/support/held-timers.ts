import { useClock } from "../../src/runtime/time/clock.ts";
import { createTimeout, realClock } from "../../src/runtime/time/real-clock.ts";

/**
 * Until the end of the block, the package's new timers of at least `minMs` don't fire in this thread. Code that falls
 * back on such a poll or timeout then hangs, so a test can tell without measuring time. Not for concurrent tests.
 */
export function holdTimers(minMs: number): Disposable {
  const released = Promise.withResolvers<void>();
  const clock = useClock({
    ...realClock,
    startTimeout(work, ms) {
      if (ms < minMs) return realClock.startTimeout(work, ms);
      let isCancelled = false;
      const timer = realClock.startTimeout(() => void released.promise.then(() => isCancelled || work()), ms);
      const cancel = () => {
        isCancelled = true;
        timer.cancel();
      };
      return createTimeout(cancel, () => timer.unref());
    },
  });
  return {
    [Symbol.dispose]() {
      clock[Symbol.dispose]();
      released.resolve();
    },
  };
}

/**
 * Until the end of the block, the package's clock stands still in this thread, so its deadlines and pauses don't depend
 * on the machine's speed. It first advances by `aheadMs`. Not for concurrent tests.
 */
export function holdClock(aheadMs = 0): Disposable {
  const time = realClock.now() + aheadMs;
  return useClock({ ...realClock, now: () => time });
}
