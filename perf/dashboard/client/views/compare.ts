import type { Judgement } from "../../../compare/verdict.ts";
import { revisionText } from "../../../history/recording.ts";
import { type Bar, bar } from "../bars.ts";
import { el, emptyState, heading, legend } from "../elements.ts";
import { nsText, percentText } from "../units.ts";
import type { View } from "../view.ts";

const TITLE = "The last comparison";
const COLORS = { regressed: "bad", improved: "good", unsure: "unsure", same: "peer" };

export const compare: View = {
  id: "compare",
  title: "Compare",
  draw(container, { comparison }) {
    if (comparison === undefined || comparison.judgements.length === 0) {
      container.append(...emptyState(TITLE, "bun perf compare"));
      return;
    }
    const { base, machine, core, at, judgements, failed } = comparison;
    const where = `${machine}, ${core === null ? "not pinned" : `core ${core}`}`;
    const metric = `Change in time, ${revisionText(comparison)} against ${base.slice(0, 10)}, with its 95% interval and the equivalence margin`;
    container.append(...heading(TITLE, metric, "left is faster", where, at));
    container.append(legend({ regressed: "bad", improved: "good", unsure: "unsure", same: "peer" }));
    const range = Math.max(
      0.1,
      ...judgements.map(({ low, high }) => Math.min(1, Math.max(Math.abs(low), Math.abs(high)))),
    );
    const sorted = judgements.toSorted((a, b) => Math.abs(b.change) - Math.abs(a.change));
    container.append(...sorted.map(one => bar(barOf(one, range))));
    for (const [probe, why] of Object.entries(failed))
      container.append(el("p", { class: "caption" }, `${probe} did not run: ${why}`));
  },
};

function barOf(found: Judgement, range: number): Bar {
  const at = (share: number) => 0.5 + share / range / 2;
  const { probe, verdict, change, low, high, margin, baseNs, ns, pairs, detectable } = found;
  const seen =
    detectable === null ? "too few pairs to detect a change" : `detectable ${(detectable * 100).toFixed(1)}%`;
  return {
    name: probe,
    note: `${nsText(baseNs)} → ${nsText(ns)}; ${pairs} pairs, ${seen}`,
    value: `${percentText(change)} ${verdict}`,
    valueClass: verdict,
    from: 0.5,
    to: at(change),
    color: COLORS[verdict],
    mark: 0.5,
    markColor: "faint",
    span: [at(low), at(high)],
    margin: [at(-margin), at(margin)],
  };
}
