/** A wait for 1,000 refs that are all ready, or all but one, compared with `Promise.all` of 1,000 promises. */
import { do_not_optimize } from "mitata";
import { destroyStore, newStore } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { inRounds, perSecond } from "../run/rounds.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const store = newStore({ capacity: "64MiB" });
const refs = store.putMany(Array.from({ length: 1_000 }, (_, i) => i));

const settled = Array.from({ length: 1_000 }, (_, i) => Promise.resolve(i));

const { allReady, onePending, allSettled, oneSettles } = await inRounds({
  allReady: async count => {
    for (let i = 0; i < count; i++) do_not_optimize(await store.wait(refs));
  },
  onePending: async count => {
    for (let i = 0; i < count; i++) {
      const draft = store.allocateUnsafe(Uint8Array, 8);
      const waiting = store.wait([...refs.slice(1), draft.ref]);
      draft.seal();
      do_not_optimize(await waiting);
    }
  },
  allSettled: async count => {
    for (let i = 0; i < count; i++) do_not_optimize(await Promise.all(settled));
  },
  oneSettles: async count => {
    for (let i = 0; i < count; i++) {
      const { promise, resolve } = Promise.withResolvers<number>();
      const waiting = Promise.all([...settled.slice(1), promise]);
      resolve(i);
      do_not_optimize(await waiting);
    }
  },
});
const measured = sampleOf(perSecond(allReady));
report({
  what: "wait on 1,000 refs, all sealed",
  unit: "/s",
  measured,
  limit: { what: "Promise.all of 1,000 settled promises", measured: sampleOf(perSecond(allSettled)) },
  ratio: sampleOf(quotients(allSettled, allReady)),
});
report({
  what: "  the same, one sealed meanwhile",
  unit: "/s",
  measured: sampleOf(perSecond(onePending)),
  limit: { what: "Promise.all, one settled meanwhile", measured: sampleOf(perSecond(oneSettles)) },
  ratio: sampleOf(quotients(oneSettles, onePending)),
});
destroyStore(store);
