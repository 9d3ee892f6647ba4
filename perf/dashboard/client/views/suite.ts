import { overviewOf } from "../../../history/overview.ts";
import type { RecordedRow, Recording } from "../../../history/recording.ts";
import { costsText } from "../../../run/call-costs.ts";
import { directionOf, speedUp } from "../../../run/speed-up.ts";
import { type Bar, bar } from "../bars.ts";
import { el, emptyState, heading, legend, timeText } from "../elements.ts";
import { earlierRunNotes, whereOf } from "../settings.ts";
import { threeDigits } from "../units.ts";
import type { View } from "../view.ts";

const TITLE = "The suite against peers and limits";
/** Half the width of the log scale, which runs from 1/100 to 100 times the baseline's speed. */
const RANGE = Math.log(100);
/** Only this machine's baseline and the budgets colour a result. A missed goal or floor is no regression. */
const STANDING_CLASSES = { new: "", above: "", unsure: "unsure", below: "regressed" } as const;

export const suite: View = {
  id: "suite",
  title: "Suite",
  draw(container, { recording, previous }, [part]) {
    const rows = recording?.rows.filter(row => speedUp(row) !== undefined && row.point === undefined) ?? [];
    if (recording === undefined || rows.length === 0) {
      container.append(...emptyState(TITLE, "bun perf"));
      return;
    }
    const metric = "Performance relative to the limit or peer measured in the same run, on a log scale up to 100 times";
    const where = `${whereOf(recording)}${recording.quick ? ", a quick run" : ""}`;
    container.append(...heading(TITLE, metric, "right of the line is better", where, recording.at));
    container.append(legend({ "at least as good": "mine", worse: "peer", "the limit or peer": "limit" }));
    container.append(...overview(recording, previous));
    const benches = groups(recording, rows);
    const chips = benches.map(([bench]) =>
      el("a", { href: `#suite/${bench}`, "aria-current": String(bench === part) }, bench),
    );
    container.append(el("div", { class: "chips" }, ...chips));
    for (const [bench, group] of benches) {
      const head = el("h3", {}, bench);
      container.append(head, ...earlierRunNotes(recording, [bench], recording));
      container.append(...group.map(row => bar(barOf(row))), ...missingIn(recording, bench));
      if (bench === part) head.scrollIntoView();
    }
  },
};

/** The headline rows, each with its change since the previous run. */
function overview(recording: Recording, previous: Recording | undefined): HTMLElement[] {
  const lines = overviewOf(recording, previous).filter(({ row }) => speedUp(row) !== undefined);
  if (lines.length === 0) return [];
  const bars = lines.map(({ label, row, measured, comparison, change, improvement }) =>
    bar({
      ...barOf(row),
      name: label,
      note: comparison,
      value: measured,
      ...(row.standing !== "below" && {
        valueNote: change,
        valueClass: improvement === 1 ? "" : improvement > 1 ? "improved" : "regressed",
      }),
    }),
  );
  const since =
    previous === undefined ? "No earlier run to compare with." : `Changes are since ${timeText(previous.at)}.`;
  return [
    el("section", { id: "headlines" }, el("h3", {}, "Headlines"), el("p", { class: "caption" }, since), ...bars),
    el("h3", {}, "All benchmarks"),
  ];
}

function groups(recording: Recording, rows: RecordedRow[]): [string, RecordedRow[]][] {
  const names = [...new Set(recording.rows.map(row => row.bench))];
  return names
    .map(name => [name, rows.filter(row => row.bench === name)] as [string, RecordedRow[]])
    .filter(([, group]) => group.length > 0);
}

/** Lists the competitors that a benchmark could not measure, and why. */
function missingIn({ rows }: Recording, bench: string): HTMLElement[] {
  const without = rows.filter(row => row.bench === bench && row.limit !== undefined && speedUp(row) === undefined);
  const names = [...new Set(without.map(({ limit }) => limit!.what))];
  return names.length === 0 ? [] : [el("p", { class: "caption" }, `Not measured: ${names.join(", ")}.`)];
}

function verdictsOf({ baseline, standing, floor, goal, reached }: RecordedRow): string {
  return [
    ...(standing === "below" ? ["regressed"] : standing === "unsure" ? ["unsure"] : []),
    ...(baseline === undefined ? [] : [`baseline: ${threeDigits(baseline)}`]),
    ...(floor === undefined ? [] : [`floor elsewhere: ${floor}`]),
    ...(goal === undefined ? [] : [`goal: ${goal}${reached === false ? ", missed" : ""}`]),
  ].join("; ");
}

function barOf(row: RecordedRow): Bar {
  const times = speedUp(row)!;
  const costs = costsText(row.calls?.own);
  const at = 0.5 + Math.log(times) / RANGE / 2;
  return {
    name: row.what,
    note: `${row.limit!.what}: ${`${threeDigits(row.limit!.measured.median)} ${row.unit}`.trim()}; ${directionOf(row)} is better${costs && `; per call: ${costs}`}`,
    value: `${threeDigits(row.measured.median)} ${row.unit} · ${threeDigits(times)}×`,
    valueNote: verdictsOf(row),
    valueClass: STANDING_CLASSES[row.standing ?? "new"] ?? "",
    from: 0.5,
    to: at,
    color: times >= 1 ? "mine" : "peer",
    mark: 0.5,
  };
}
