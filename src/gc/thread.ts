// Runs the collections of this thread, whose stores all share one heap. No other module may force one.

import { checkChoice } from "../base/arguments.ts";
import type { Segment } from "../native/segment.ts";
import {
  collectAll,
  collectYoung,
  heapSize,
  IS_DELAYED_BY_VIEWS,
  type Weak,
  weakRef,
} from "../runtime/collector/collector.ts";
import { placeholderBuffer } from "../runtime/core/ffi.ts";
import { now, startInterval } from "../runtime/time/clock.ts";
import {
  type Cause,
  decide,
  GC_MODES,
  type GcMode,
  type Generation,
  GROWTH,
  RECORD_GARBAGE_BYTES,
  type Run,
  type Situation,
  SMALL_HEAP_BYTES,
} from "./policy.ts";

const POLL_MS = 1000;
const BALLAST_BUDGETS = 2;
/** How long the ballast outlasts its stream. */
const BALLAST_MS = 3000;

export const NO_RUN: Run = { endedAt: -Infinity, costMs: 0 };
export const lastRuns: Record<Generation, Run> = { young: NO_RUN, full: NO_RUN };

const state = { garbageLeft: RECORD_GARBAGE_BYTES, isHeapSmall: true, measuredAt: -Infinity };
const openStores = new Map<Weak<Segment>, GcMode>();
const dropped = new FinalizationRegistry<Weak<Segment>>(store => openStores.delete(store));

/** Counts this thread's collections in the store's statistics, until the returned function is called. */
export function register(segment: Segment, mode: GcMode): () => void {
  const store = weakRef(segment);
  openStores.set(store, mode);
  dropped.register(segment, store);
  return () => openStores.delete(store);
}

export function defaultMode(): GcMode {
  const given = (process.env.PLASMID_GC || "auto") as GcMode;
  checkChoice(given, "PLASMID_GC", GC_MODES);
  return given;
}

export function isHeapSmall(): boolean {
  if (Math.abs(now() - state.measuredAt) >= POLL_MS) {
    // `heapTotal` excludes buffers, which a collection doesn't scan.
    state.isHeapSmall = heapSize() < SMALL_HEAP_BYTES || process.memoryUsage().heapTotal < SMALL_HEAP_BYTES;
    state.measuredAt = now();
  }
  return state.isHeapSmall;
}

/** Callbacks that drop temporarily held refs before each collection. They must not use a store's exchange area. */
export const beforeCollecting = new Set<() => void>();

/** Runs a collection that `decide` has allowed. */
export function collect(generation: Generation): Run {
  for (const release of beforeCollecting) release();
  const begin = now();
  const usage = process.cpuUsage();
  if (generation === "young") collectYoung();
  else collectAll();
  const { user, system } = process.cpuUsage(usage);
  const endedAt = now();
  const ms = endedAt - begin;
  // The Stores that one process opens on a segment share their statistics.
  const counted = new Set<string>();
  for (const store of openStores.keys()) {
    const segment = store.deref();
    const path = `${segment?.directory}/${segment?.name}`;
    if (segment === undefined || counted.has(path)) continue;
    if (segment.core.plasmid_count_collection(segment.at, +(generation === "full"), Math.ceil(ms * 1000)) === 0)
      counted.add(path);
  }
  // On a busy machine, even a cheap collection can take long, so judge it by its processor time.
  lastRuns[generation] = { endedAt, costMs: Math.min(ms, (user + system) / 1000) };
  return lastRuns[generation];
}

/** Runs a collection that no particular store needs, if due under the strictest mode. Returns whether it ran. */
export function collectIfDue(generation: Generation, cause: Cause, facts?: Partial<Situation>): boolean {
  const modes = [...openStores.values()];
  const mode = GC_MODES.findLast(each => modes.includes(each)) ?? defaultMode();
  const time = now();
  const isDue = decide(generation, { mode, cause, now: time, last: lastRuns, ...facts }) <= time;
  if (isDue) collect(generation);
  return isDue;
}

/**
 * Records an estimate of short-lived allocations. JavaScriptCore collects once a program has allocated a multiple of its
 * heap size, and counts buffers in shared memory as heap. So a loop that reads a collection of 100 MB would pile up
 * 300 MB of decoded records first. The canary is in spec/runtime/gc-pacing.spec.ts.
 */
export function noteGarbage(bytes: number): void {
  if (!IS_DELAYED_BY_VIEWS) return;
  state.garbageLeft -= bytes;
  if (state.garbageLeft < 0) state.garbageLeft = RECORD_GARBAGE_BYTES / (collectIfDue("young", "records") ? 1 : 8);
}

const ballast = { buffer: undefined as ArrayBuffer | undefined, bytes: 0, neededAt: 0 };

/**
 * Keeps the engine from collecting before a stream has used its budget. JavaScriptCore counts each view as new heap, and
 * collects while it creates one, which promotes that view, so that only a full collection can release it. It waits longer
 * in a larger heap, so this adds a buffer that takes no memory. The canary is in spec/gc/frames.spec.ts.
 */
export function delayEngine(budget: number): void {
  if (!IS_DELAYED_BY_VIEWS) return;
  ballast.neededAt = now();
  const bytes = Math.ceil(BALLAST_BUDGETS * budget);
  if (bytes <= GROWTH * ballast.bytes) return;
  if (ballast.bytes === 0) dropBallastLater();
  ballast.bytes = bytes;
  ballast.buffer = placeholderBuffer(bytes);
}

/** Whether the governor has to run the young collections that the engine would have run for views. */
export function isEngineDelayed(): boolean {
  return ballast.bytes > 0;
}

function dropBallastLater(): void {
  const timer = startInterval(() => {
    if (now() - ballast.neededAt < BALLAST_MS) return;
    timer.cancel();
    ballast.buffer = undefined;
    ballast.bytes = 0;
    // The engine lowers its threshold only in a full collection. In a large heap, that is not worth a pause.
    if (isHeapSmall()) collectIfDue("full", "idle");
  }, POLL_MS);
  timer.unref();
}

/** Forces GCs while this thread holds actor proxies but creates none, so that dropped proxies release their actors. */
export function watchProxies(counts: { readonly created: number; readonly live: number }): void {
  let idle = { created: 0, since: 0, futile: 0 };
  startInterval(() => {
    if (counts.created !== idle.created) idle = { created: counts.created, since: now(), futile: 0 };
    else if (counts.live > 0 && collectIfDue("full", "proxies", idle))
      idle = { ...idle, since: now(), futile: idle.futile + 1 };
  }, POLL_MS).unref();
}
