import { noiseLevel } from "../../../compare/noise-level.ts";
import { bar } from "../bars.ts";
import { emptyState, heading, legend } from "../elements.ts";
import type { View } from "../view.ts";

const TITLE = "Noise: the same code against itself";
const RANGE = 0.2;
const MIN_MARGIN = 0.03;

export const noise: View = {
  id: "noise",
  title: "Noise",
  draw(container, { noise: { machine, changes } }) {
    const probes = Object.entries(changes);
    if (probes.length === 0) {
      container.append(...emptyState(TITLE, "bun perf self-test"));
      return;
    }
    const metric =
      "Apparent change when comparing a checkout with itself, from the median to the 95th percentile; the line is the minimum equivalence margin";
    const newest = probes.map(([, differences]) => differences.at(-1)!.at).sort();
    container.append(...heading(TITLE, metric, "left is quieter", machine, newest.at(-1)));
    container.append(legend({ median: "mine", "95th percentile": "ink", "minimum margin, 3%": "limit" }));
    for (const [probe, differences] of probes) {
      const [p50, p95] = [noiseLevel(differences, 0.5), noiseLevel(differences, 0.95)];
      container.append(
        bar({
          name: probe,
          note: `${differences.length} comparisons, the last on ${differences.at(-1)!.at.slice(0, 10)}`,
          value: `${(p50 * 100).toFixed(1)}% · p95 ${(p95 * 100).toFixed(1)}%`,
          from: 0,
          to: p50 / RANGE,
          color: "mine",
          span: [p50 / RANGE, p95 / RANGE],
          mark: MIN_MARGIN / RANGE,
        }),
      );
    }
  },
};
