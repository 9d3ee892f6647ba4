import type { SpareTimer } from "./spare-timer.ts";

/** Fake timers also replace the exports of node:timers and `AbortSignal.timeout`, but not the scheduler's prototype. */
export function startSpareTimer(work: () => void, ms: number): SpareTimer {
  const { scheduler } = process.getBuiltinModule("node:timers/promises");
  const wait = Object.getPrototypeOf(scheduler).wait as (ms: number, options: object) => Promise<void>;
  const start = (ref: boolean): AbortController => {
    const controller = new AbortController();
    const fire = () => {
      if (controller.signal.aborted) return;
      controller.abort();
      work();
    };
    wait.call(scheduler, ms, { signal: controller.signal, ref }).then(fire, fire);
    return controller;
  };
  let running = start(true);
  return {
    cancel: () => running.abort(),
    unref() {
      if (running.signal.aborted) return;
      running.abort();
      running = start(false);
    },
  };
}
