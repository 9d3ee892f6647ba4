/**
 * One of the many processes of the `fairness` benchmark. It repeats an operation during each requested window, and
 * reports how often it ran and its longest duration. Arguments: the store and this process's number.
 */
import { arithmetic } from "../../contention/workloads.ts";
import { openStore } from "../../run/bench.ts";
import { requests, respond } from "../../run/child.ts";
import { nowNs } from "../../run/limits.ts";

export interface CrowdWindow {
  operation: keyof typeof OPERATIONS;
  fromNs: number;
  untilNs: number;
}

export interface CrowdResult {
  calls: number;
  longestNs: number;
}

const [storeName, member] = process.argv.slice(2) as [string, string];
const store = openStore(storeName);
const names = Array.from({ length: 100 }, (_, i) => `${member}/${i}`);

const OPERATIONS = {
  arithmetic: () => arithmetic(20),
  put: () => store.put(0),
  replace: (call: number) => store.put(call, { name: names[call % names.length]!, replace: true }),
};

respond("ready");
for await (const { operation, fromNs, untilNs } of requests<CrowdWindow>()) {
  Bun.sleepSync(Math.max(0, (fromNs - nowNs()) / 1e6));
  const result: CrowdResult = { calls: 0, longestNs: 0 };
  for (let at = nowNs(); at < untilNs;) {
    OPERATIONS[operation](result.calls++);
    const end = nowNs();
    result.longestNs = Math.max(result.longestNs, end - at);
    at = end;
  }
  respond(result);
}
store.close();
