/** Compares a put that must evict with one that finds free space, for small objects and for page-aligned ones. */
import { formatBytes } from "../../src/base/units/size-text.ts";
import { destroyStore, newStore } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { inRounds, perSecond } from "../run/rounds.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const EVICTABLE = { pin: false };

for (const bytes of [64, 65_536]) {
  const value = new Uint8Array(bytes).fill(7);
  const full = newStore({ capacity: "16MiB" });
  const roomy = newStore({ capacity: "16MiB" });
  while (full.stats().evictedTotal === 0) for (let i = 0; i < 1_000; i++) full.put(value, EVICTABLE);
  const { evicting, freed } = await inRounds({
    evicting: count => {
      for (let i = 0; i < count; i++) full.put(value, EVICTABLE);
    },
    freed: count => {
      for (let i = 0; i < count; i++) roomy.free(roomy.put(value, EVICTABLE));
    },
  });
  destroyStore(full);
  destroyStore(roomy);
  report({
    what: `put of ${formatBytes(bytes, "short")} that evicts`,
    unit: "/s",
    measured: sampleOf(perSecond(evicting)),
    limit: { what: "put into free space, freed at once", measured: sampleOf(perSecond(freed)) },
    ratio: sampleOf(quotients(freed, evicting)),
  });
}
