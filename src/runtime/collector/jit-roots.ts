// JavaScriptCore compiles hot functions on a background thread. Until the compiled code is installed, the arguments of
// the call that triggered the compilation are GC roots. Code is installed only when some other code becomes hot. So in
// a thread that just waits for store space, dead refs and views could retain their objects forever. This reproduces on
// Bun 1.4 but not on 1.5.

import { numberOfDFGCompiles } from "bun:jsc";

const COMPILER_TIMEOUT_MS = 100;
const SPINS_BEFORE_SLEEP = 20;

let serial = 0;

/** Runs a new hot loop, which installs all finished compilations. Returns the loop, or null if eval is forbidden. */
export function installCompiledCode(): (() => number) | null {
  try {
    // The source must be unique, because JavaScriptCore caches compiled code by source text.
    const source = `return () => { let sum = ${serial++}; for (let i = 0; i < 4000; i++) sum += i; return sum; }`;
    const hot = new Function(source)() as () => number;
    hot();
    return hot;
  } catch {
    return null;
  }
}

/** Waits for pending JIT compilations and installs them. It queues one more compilation and waits for that one. */
export function awaitCompiler(): void {
  const hot = installCompiledCode();
  if (hot === null) return;
  // Counts the sleeps, because fake timers may have stopped the clock.
  for (let spins = 0; numberOfDFGCompiles(hot) === 0 && spins < SPINS_BEFORE_SLEEP + COMPILER_TIMEOUT_MS; spins++) {
    if (spins >= SPINS_BEFORE_SLEEP) Bun.sleepSync(1);
    hot();
  }
}
