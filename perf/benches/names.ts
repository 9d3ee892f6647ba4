/**
 * Measures the cost of naming objects. A peek by name, a put under a new name and a put that replaces a named object
 * are each compared with the same call without a name.
 */
import { do_not_optimize } from "mitata";
import { destroyStore, newStore } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { inRounds, perSecond } from "../run/rounds.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const VALUE = { id: 7, b: "xyz" };
const store = newStore({ capacity: "16MiB" });
const ref = store.put(VALUE, { name: "models/current", pin: true });
// Fills the store, so that from now on each put with `pin: false` evicts.
while (store.stats().evictedTotal === 0) for (let i = 0; i < 1_000; i++) store.put(VALUE, { pin: false });

let next = 0;
const ns = await inRounds({
  peekRef: count => {
    for (let i = 0; i < count; i++) do_not_optimize(store.peek(ref));
  },
  peekName: count => {
    for (let i = 0; i < count; i++) do_not_optimize(store.peek("models/current"));
  },
  put: count => {
    for (let i = 0; i < count; i++) store.put(VALUE);
  },
  putEvictable: count => {
    for (let i = 0; i < count; i++) store.put(VALUE, { pin: false });
  },
  putName: count => {
    for (let i = 0; i < count; i++) store.put(VALUE, { name: `models/${next++}`, pin: false });
  },
  replace: count => {
    for (let i = 0; i < count; i++) store.put(VALUE, { name: "latest", replace: true });
  },
});
destroyStore(store);

for (const [what, named, without, limit] of [
  ["peek by name", ns.peekName, ns.peekRef, "by ref"],
  ["put under a new name, into a full store", ns.putName, ns.putEvictable, "without a name"],
  ["put that replaces a named object", ns.replace, ns.put, "without a name"],
] as const) {
  report({
    what,
    unit: "/s",
    measured: sampleOf(perSecond(named)),
    limit: { what: limit, measured: sampleOf(perSecond(without)) },
    ratio: sampleOf(quotients(without, named)),
  });
}
