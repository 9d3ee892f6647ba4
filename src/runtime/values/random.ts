// Random numbers that the application does not observe. It may have seeded or mocked the global functions, and Next.js
// fails a prerender that calls them.

import { unixMs, uptimeMs } from "../process/process.ts";

// Not seeded from `crypto`, which takes Node.js milliseconds to load.
const state = Int32Array.of(process.pid, unixMs(), uptimeMs() * 1e6, 1);
for (let round = 0; round < 12; round++) random();

/** Like `Math.random`, with 32 bits. The generator is sfc32, so it is predictable. */
export function random(): number {
  const result = (state[0]! + state[1]! + state[3]!++) | 0;
  state[0] = state[1]! ^ (state[1]! >>> 9);
  state[1] = state[2]! + (state[2]! << 3);
  state[2] = ((state[2]! << 21) | (state[2]! >>> 11)) + result;
  return (result >>> 0) / 2 ** 32;
}

/** Replacements are properties of the object itself, so its prototype has the originals, unless it is a polyfill. */
function original<Name extends keyof Crypto>(name: Name): Crypto[Name] {
  return (Object.getPrototypeOf(crypto)?.[name] ?? crypto[name]).bind(crypto);
}

export const fillRandom: Crypto["getRandomValues"] = array => original("getRandomValues")(array);
export const randomUuid = (): string => original("randomUUID")();
