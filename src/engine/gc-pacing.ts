// JavaScriptCore collects garbage once a program has allocated a multiple of its heap size, and it counts buffers in
// shared memory as heap. So a process that reads a collection of 100 MB in a loop would pile up 300 MB of decoded
// records first. The canary is in spec/engine/gc-pacing.spec.ts.

import { edenGC } from "bun:jsc";

const GARBAGE_BYTES = 4 << 20;
/** After a collection, wait this many times its duration. That bounds the cost when most new objects survive. */
const COOLDOWN_FACTOR = 5;

const state = { bytesLeft: GARBAGE_BYTES, nextAt: 0 };

/** Records an estimate of short-lived allocations, and collects the young generation after every few megabytes. */
export function noteGarbage(bytes: number): void {
  state.bytesLeft -= bytes;
  if (state.bytesLeft < 0) collect();
}

function collect(): void {
  const start = cpuTime();
  state.bytesLeft = start < state.nextAt ? GARBAGE_BYTES / 8 : GARBAGE_BYTES;
  if (start < state.nextAt) return;
  edenGC();
  const end = cpuTime();
  state.nextAt = end + COOLDOWN_FACTOR * (end - start);
}

/** Unlike a clock, CPU time doesn't make a collection look expensive when the process was preempted during it. */
function cpuTime(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}
