import { BUSY_WORKER_MS } from "../../../src/tasks/timeouts.ts";
import type { Random } from "../../support/random.ts";
import { INCIDENTS, type Incident, OBJECT_BYTES, type Program, type Scenario, type Step } from "./scenario.ts";

export function scenarioOf(random: Random): Scenario {
  const oneIn = (count: number) => random(count) === 0;
  const pick = <T>(...choices: T[]) => choices[random(choices.length)]!;
  const isInline = oneIn(8);
  const slots = isInline ? 1 : 1 + random(3);
  // Each scenario uses only some features, so that it combines those often.
  const feature = (count: number, scenarios = 2) => {
    const isUsed = oneIn(scenarios);
    return () => isUsed && oneIn(count);
  };
  const inWorker = (count: number, scenarios = 2) => (isInline ? () => false : feature(count, scenarios));
  // Tasks with all sorts of needs queue up together.
  const isContended = oneIn(6);
  const need = (count: number) => (isContended ? feature(count - 1, 1) : feature(count));
  const [isLight, isWide, hasGpu, hasPriority] = [need(4), need(5), need(3), need(3)];
  const [nests, times, retries, needs] = [feature(isContended ? 8 : 2), feature(3), feature(3), feature(2)];
  const [hangs, yields] = [feature(3), feature(3, 4)];
  const [reads, caches, hasVersion, leaks] = [inWorker(1, 3), inWorker(3), inWorker(3, 4), inWorker(3, 6)];
  const [crashes, poisons, isAway, isBroken] = [inWorker(4, 4), inWorker(6, 10), inWorker(3, 8), inWorker(3, 6)];
  // `getSync` also suspends the other tasks of its worker, which then cannot release a resource.
  const usesGetSync = !isInline && oneIn(5);
  // Many short tasks make the scheduler send them in advance.
  const isBurst = oneIn(8);
  // More tasks wait than there are extra workers.
  const isCrowd = !isInline && !isBurst && oneIn(30);
  const isNode = !isInline && oneIn(4);
  const isTight = !isInline && oneIn(4);
  let lastId = 0;

  function programOf(depth: number, index: number): Program {
    const isOrdinary = isBurst && !oneIn(5);
    const steps: Step[] = [{ type: pick("compute", "sleep"), ms: isOrdinary ? 0.1 : pick(0, 0, 0.2, 3, 25, 70) }];
    const common = { id: ++lastId, steps, bytes: isTight ? 10 : 0, obeys: oneIn(3) };
    const needed = index > 0 && needs() ? [random(index)] : [];
    if (isOrdinary) {
      const options = { idempotent: false, retries: 0 };
      return { ...common, name: "short", module: "a", file: undefined, options, needs: needed, inputs: [], throws: 0 };
    }
    if (isCrowd) steps.push(index > 0 ? { type: "cache", maker: 0 } : { type: "sleep", ms: depth > 0 ? 0 : 600 });
    const cpus = isLight() ? 0 : isWide() ? pick(slots, Math.min(2, slots)) : 1;
    const timeoutMs = times() ? pick(20, 60, 200) : undefined;
    const hasSignal = times();
    const rounds = depth < 2 && !(isCrowd && depth > 0) && nests() ? 1 + random(2) : 0;
    for (let i = 0; i < rounds; i++) {
      const programs = Array.from({ length: 1 + random(2 - depth) }, () => programOf(depth + 1, 0));
      steps.push({ type: "children", programs, isSync: usesGetSync && cpus > 0 && oneIn(2), catches: !oneIn(4) });
    }
    if (index > 0 && caches()) steps.unshift({ type: "cache", maker: random(index) });
    // A task that holds a resource and waits for others is a deadlock of the user's making.
    const usesGpu = steps.length === 1 && !usesGetSync && hasGpu();
    if (yields()) steps.splice(random(steps.length + 1), 0, { type: "yield" });
    if (crashes()) steps.push({ type: "crash", times: pick(1, 1, 5) });
    if (timeoutMs !== undefined && hangs())
      steps.push({ type: cpus > 0 && !isInline && oneIn(2) ? "compute" : "sleep", ms: pick(Infinity, Infinity, 500) });
    const throws = retries() ? 1 + random(2) : 0;
    const idempotent = oneIn(3);
    return {
      ...common,
      name: pick("x", "y", `task${common.id}`),
      module: isBroken() ? "crashing" : pick("a", "a", "b"),
      file: hasVersion() ? pick("v1", "v2") : undefined,
      options: {
        idempotent,
        retries: idempotent || throws > 0 ? 1 + random(2) : 0,
        ...(oneIn(4) && { retryDelayMs: pick(0, 5) }),
        ...(timeoutMs !== undefined && { timeoutMs }),
        ...(hasSignal && { hasSignal }),
        ...(cpus !== 1 && { cpus }),
        ...(usesGpu && { resources: { gpu: pick(0.3, 0.5, 1), ...(oneIn(3) && { licence: 1 }) } }),
        ...(hasPriority() && { priority: pick(-1, 1, 2) }),
      },
      needs: needed,
      inputs: reads() ? [...new Set([random(OBJECT_BYTES.length), random(3)])] : [],
      throws,
      leaks: leaks() ? 50 : 0,
      poisons: poisons() ? pick(1, 2, 12) : 0,
      isAway: isAway(),
      isGuest: isNode && depth === 0 && oneIn(3),
    };
  }

  let at = pick(0, 30);
  const calls = Array.from(
    { length: isBurst ? 10 + random(20) : isCrowd ? 22 + random(8) : (isContended ? 6 : 1) + random(6) },
    (_, index) => {
      at += isBurst || isCrowd || isContended ? pick(0, 0, 0, 0, 0, 2) : pick(0, 0, 0, 2, 40);
      return { at, owner: isInline ? 0 : random(2), program: programOf(0, index) };
    },
  );
  const types: readonly Incident["type"][] = isInline
    ? ["cancel", "kill", "disconnect", "replace", "rest", "clear", "close", "echo", "postpone"]
    : [...INCIDENTS.filter(type => type !== "fill" && type !== "reclaim"), "crash", "cancel", "kill", "steal"];
  const incidents = Array.from({ length: pick(0, 1, 2, 4) }, (): Incident => {
    return { at: random(pick(50, 150)), type: pick(...types), target: random(100) };
  });
  if (isNode && oneIn(4)) incidents.push({ at: random(80), type: "reclaim", target: 0 });
  if (isTight) incidents.push({ at: random(60), type: "fill", target: random(100) });
  for (let count = !isInline && lastId % 4 === 1 ? 1 + random(3) : 0; count > 0; count--) {
    const options = {
      idempotent: false,
      retries: 0,
      cpus: random(slots + 1),
      ...(oneIn(2) && { resources: { gpu: pick(0.5, 1) } }),
      ...(hasPriority() && { priority: pick(-1, 1) }),
    };
    const inputs = reads() ? [random(3)] : [];
    const common = { id: 1000 + count, module: "a", file: undefined, steps: [], needs: [], throws: 0 };
    const program = { ...common, options, inputs, actorMs: pick(5, 100, 400), isGuest: isNode && oneIn(2) };
    calls.push({ at: random(at + 40), owner: random(2), program });
  }
  const scenario: Scenario = {
    config: {
      slots,
      minWorkers: isInline || !oneIn(3) ? slots : random(slots),
      idleMs: pick(50, 2000),
      resources: { gpu: lastId % 2 === 0 ? 1 : 2.5, licence: 1 },
      maxTasksPerWorker: isInline || !oneIn(3) ? Infinity : 1 + random(isBurst ? 12 : 3),
      maxMemory: isInline ? Infinity : 50,
      importMs: 3000,
      isInline,
      isNode,
    },
    calls,
    importMs: { a: pick(0, 5), b: isInline ? 0 : pick(0, 5, 90), crashing: 0 },
    badImports: { crashing: { times: pick(1, 2, Infinity) } },
    incidents,
    failedStarts: isInline ? 0 : pick(0, 0, 0, 0, 1, 2, 3 * slots),
    isUrgent: !isInline && oneIn(4),
    seemsTiny: lastId % 3 === 0,
    storeBytes: 10 * (lastId + 1),
  };
  if (isInline || !oneIn(3)) return scenario;
  // A timed-out function that keeps computing in a shared worker may hold up the others for `BUSY_WORKER_MS`.
  const limitMs = BUSY_WORKER_MS + 60_000;
  return { ...scenario, limitMs, config: { ...scenario.config, maxWorkers: slots + pick(0, 0, 1, 2, 5) } };
}
