/** Measures `peek` of a 1 MiB array while an earlier result is still alive. Each call gets addresses of its own. */
import { do_not_optimize } from "mitata";
import { destroyStore, newStore } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { inRounds, perSecond } from "../run/rounds.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const store = newStore({ capacity: "16MiB" });
const ref = store.put(new Float64Array(131_072).fill(1.5));
const held = store.peek(ref)!;

const { peek, copy } = await inRounds({
  peek: count => {
    for (let i = 0; i < count; i++) do_not_optimize(store.peek(ref));
  },
  copy: count => {
    for (let i = 0; i < count; i++) do_not_optimize(held.slice());
  },
});
const measured = sampleOf(perSecond(peek));
report({
  what: "peek of a held array of 1 MiB",
  unit: "/s",
  measured,
  limit: { what: "a copy", measured: sampleOf(perSecond(copy)) },
  ratio: sampleOf(quotients(copy, peek)),
});
destroyStore(store);
