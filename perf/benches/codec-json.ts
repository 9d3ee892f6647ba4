/** Compares our codec with JSON on all data sets from npm. It reports the median set and the worst. */
import { NPM_DATA } from "../codec/npm-data.ts";
import { headToHead, pairsOf } from "../codec/spawn.ts";
import { report } from "../run/report.ts";
import { exactly, sampleOf } from "../stats/sample.ts";

const sets = [];
for (const name of Object.keys(NPM_DATA)) sets.push({ name, outcome: await headToHead(name, "plasmid", "JSON") });

for (const direction of ["encode", "decode"] as const) {
  const speeds = sets
    .map(({ name, outcome }) => ({
      name,
      speed: sampleOf(pairsOf([outcome], direction).map(([mine, theirs]) => theirs / mine)).median,
    }))
    .sort((a, b) => a.speed - b.speed);
  const common = { unit: "times", better: "more", limit: { what: "JSON", measured: exactly(1) } } as const;
  report({
    ...common,
    what: `${direction}, the median of ${sets.length} sets from npm`,
    measured: sampleOf(speeds.map(({ speed }) => speed)),
    note: speeds.map(({ name, speed }) => `${name} ${speed.toFixed(2)}`).join(", "),
  });
  report({
    ...common,
    what: `${direction}, the worst of ${sets.length} sets from npm`,
    measured: exactly(speeds[0]!.speed),
  });
}
