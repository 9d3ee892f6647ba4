import { timeouts as own, type Timeouts } from "../../src/base/timeouts.ts";

/** The environment of a process that uses other timeouts than the defaults. */
export function timeoutsEnv(timeouts: Partial<Timeouts>): Record<string, string> {
  return { PLASMID_TEST_TIMEOUTS: JSON.stringify(timeouts) };
}

/** Gives other timeouts to the workers that this process starts, until the end of the block. */
export function workerTimeouts(timeouts: Partial<Timeouts>): Disposable {
  Object.assign(process.env, timeoutsEnv(timeouts));
  return { [Symbol.dispose]: () => void delete process.env.PLASMID_TEST_TIMEOUTS };
}

/** Gives other timeouts to this process, until the end of the block. */
export function ownTimeouts(timeouts: Partial<Timeouts>): Disposable {
  const before = { ...own };
  Object.assign(own, timeouts);
  return { [Symbol.dispose]: () => void Object.assign(own, before) };
}

/** With these, threads poll even on a busy machine. */
export const EAGER_POLLING: Partial<Timeouts> = { pollMs: 20, saturationMs: Number.MAX_SAFE_INTEGER };
