/**
 * Runs far more writers than cores, and compares the slowest with the fastest. A CPU-only loop shows how fair the
 * kernel's scheduler is by itself. `contention` has the same comparison for eight processes.
 */
import { availableParallelism } from "node:os";
import { destroyStore, newStore, quick } from "../run/bench.ts";
import { Child } from "../run/child.ts";
import { nowNs } from "../run/limits.ts";
import { report } from "../run/report.ts";
import { quotients, sampleOf } from "../stats/sample.ts";
import type { CrowdResult, CrowdWindow } from "./children/crowd-member.ts";

type Operation = CrowdWindow["operation"];

const PROCESSES = quick ? 32 : 200;
const ROUNDS = quick ? 1 : 3;
/** Long enough for each process to get about ten time slices. */
const WINDOW_NS = Math.max(5e8, (PROCESSES / availableParallelism()) * 4e7);
const START_NS = 2e8;
const PAIR_WARM_UP_NS = 1e8;
const MIN_EVENNESS = 0.3;
const ABOUT: Record<Operation, string> = {
  arithmetic: "plain arithmetic",
  put: "put(0), ref dropped",
  replace: "replace one of 100 own names",
};

const store = newStore({ capacity: "1GiB", maxClients: 256, lockTimeout: 60_000 });
const windows: Record<Operation, CrowdResult[][]> = { arithmetic: [], put: [], replace: [] };
{
  await using stack = new AsyncDisposableStack();
  const members = Array.from({ length: PROCESSES }, (_, i) =>
    stack.use(new Child("crowd-member", [store.name, `${i}`], { timeoutMs: 600_000 })),
  );
  await Promise.all(members.map(member => member.receive()));
  // Warm up in pairs. In the crowd, a process gets too little time to compile its code, and waits for its own threads.
  for (let i = 0; i < PROCESSES; i += 2) {
    for (const operation of ["put", "replace"] as const) {
      const window: CrowdWindow = { operation, fromNs: 0, untilNs: nowNs() + PAIR_WARM_UP_NS };
      await Promise.all(members.slice(i, i + 2).map(member => member.request(window)));
    }
  }
  // The first round is a warm-up too.
  for (let round = 0; round <= ROUNDS; round++) {
    for (const operation of Object.keys(windows) as Operation[]) {
      const fromNs = nowNs() + START_NS;
      const window: CrowdWindow = { operation, fromNs, untilNs: fromNs + WINDOW_NS };
      const results = await Promise.all(members.map(member => member.request<CrowdResult>(window)));
      if (round > 0) windows[operation].push(results);
    }
  }
}
destroyStore(store);

const ratesOf = (operation: Operation, pick: (...calls: number[]) => number) =>
  windows[operation].map(results => (pick(...results.map(({ calls }) => calls)) * 1e9) / WINDOW_NS);
const longestMsOf = (operation: Operation) =>
  windows[operation].map(results => Math.max(...results.map(({ longestNs }) => longestNs)) / 1e6);

const evennessOf = (operation: Operation) =>
  sampleOf(quotients(ratesOf(operation, Math.min), ratesOf(operation, Math.max)));
/** On a busy machine, not even processes that share nothing run evenly. */
const isConclusive = evennessOf("arithmetic").median >= MIN_EVENNESS;

for (const operation of Object.keys(windows) as Operation[]) {
  const [slowest, fastest] = [ratesOf(operation, Math.min), ratesOf(operation, Math.max)];
  const ratio = evennessOf(operation);
  const isControl = operation === "arithmetic";
  report({
    what: `${ABOUT[operation]}: the slowest of ${PROCESSES}`,
    unit: "/s",
    measured: sampleOf(slowest),
    limit: { what: "the fastest", measured: sampleOf(fastest) },
    ratio,
    isInconclusive: !isConclusive,
  });
  if (isControl) continue;
  report({
    what: `${ABOUT[operation]}: the longest call of ${PROCESSES} processes`,
    unit: "ms",
    measured: sampleOf(longestMsOf(operation)),
    limit: { what: "the longest preemption of plain arithmetic", measured: sampleOf(longestMsOf("arithmetic")) },
    ratio: sampleOf(quotients(longestMsOf("arithmetic"), longestMsOf(operation))),
  });
}
