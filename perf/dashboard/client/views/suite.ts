import { overviewOf } from "../../../history/overview.ts";
import type { RecordedRow, Recording } from "../../../history/recording.ts";
import { costsText } from "../../../run/call-costs.ts";
import { referenceKindOf } from "../../../run/reference-kind.ts";
import { directionOf, speedUp } from "../../../run/speed-up.ts";
import { type Bar, bar } from "../bars.ts";
import { chip, el, emptyState, heading, legend, timeText } from "../elements.ts";
import { hrefOf, rowAt } from "../links.ts";
import { earlierRunNotes, whereOf } from "../settings.ts";
import { standingClass, standingNote } from "../standing.ts";
import { threeDigits } from "../units.ts";
import type { View } from "../view.ts";

const TITLE = "The suite against peers and limits";
/** Half the width of the log scale, which runs from 1/100 to 100 times the speed of the limit or peer. */
const RANGE = Math.log(100);

/** Each row is in one of these. Only the first has the losses, because a limit does less work than Plasmid. */
const SECTIONS = {
  behind: {
    title: "Behind a peer",
    about: "Something that a user could choose instead is better here.",
    color: "fourth",
  },
  ahead: { title: "Ahead of a peer", about: "Plasmid is at least as good as the alternative.", color: "mine" },
  limits: {
    title: "Against a limit",
    about:
      "A limit is the hardware, the runtime, or Plasmid in an easier case. It does less work, so being left of it is no loss.",
    color: "peer",
  },
  bounds: { title: "Against a budget or the baseline alone", about: "These have no limit or peer.", color: "third" },
} as const;

export const suite: View = {
  id: "suite",
  title: "Suite",
  draw(container, { recording, previous, isPublished }, parts) {
    const all = recording.rows.filter(row => (speedUp(row) ?? row.standing) !== undefined && row.point === undefined);
    if (all.length === 0) {
      container.append(...emptyState(TITLE, "bun perf"));
      return;
    }
    const metric = "Performance relative to the limit or peer measured in the same run, on a log scale up to 100 times";
    const where = `${whereOf(recording)}${isPublished ? ", the published run" : recording.quick ? ", a quick run" : ""}`;
    container.append(...heading(TITLE, metric, "right of the line is better", where, recording.at));
    const benches = [...new Set(all.map(({ bench }) => bench))];
    const selected = benches.find(bench => bench === parts[0]);
    const chips = benches.map(bench => chip(hrefOf("suite", bench), bench, bench === selected));
    container.append(el("div", { class: "chips" }, chip("#suite", "all", selected === undefined), ...chips));
    const rows = all.filter(({ bench }) => bench === (selected ?? bench));
    const sections = Object.entries(SECTIONS)
      .map(([id, section]) => ({ id, ...section, rows: rows.filter(row => sectionOf(row) === id) }))
      .filter(section => section.rows.length > 0);
    container.append(
      legend(Object.fromEntries(sections.map(({ title, rows, color }) => [`${title}: ${rows.length}`, color]))),
    );
    if (selected === undefined) container.append(...overview(recording, previous));
    const target = rowAt(recording, parts);
    for (const { id, title, about, rows } of sections) {
      const groups = [...Map.groupBy(rows, ({ bench }) => bench)].flatMap(([bench, group]) => [
        el("h4", {}, bench),
        ...earlierRunNotes(recording, [bench], recording),
        ...group.map(row => bar({ ...barOf(row), isTarget: row === target })),
      ]);
      container.append(el("section", { id }, el("h3", {}, title), el("p", { class: "caption" }, about), ...groups));
    }
    container.append(...(selected === undefined ? benches : [selected]).flatMap(bench => missingIn(recording, bench)));
    if (selected !== undefined) container.scrollIntoView();
  },
};

function sectionOf(row: RecordedRow): keyof typeof SECTIONS {
  const kind = referenceKindOf(row);
  if (kind === "peer") return (speedUp(row) ?? 1) < 1 ? "behind" : "ahead";
  return kind === "limit" ? "limits" : "bounds";
}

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
      ...(standingClass(row) === "" && {
        valueNote: change,
        valueClass: improvement === 1 ? "" : improvement > 1 ? "improved" : "unsure",
      }),
    }),
  );
  const since =
    previous === undefined ? "No earlier run to compare with." : `Changes are since ${timeText(previous.at)}.`;
  return [el("section", { id: "headlines" }, el("h3", {}, "Headlines"), el("p", { class: "caption" }, since), ...bars)];
}

/** Lists the competitors that a benchmark could not measure, and why. */
function missingIn({ rows }: Recording, bench: string): HTMLElement[] {
  const without = rows.filter(
    row => row.bench === bench && row.limit !== undefined && !Number.isFinite(row.limit.measured.median),
  );
  const names = [...new Set(without.map(({ limit }) => limit!.what))];
  return names.length === 0 ? [] : [el("p", { class: "caption" }, `Not measured in ${bench}: ${names.join(", ")}.`)];
}

function barOf(row: RecordedRow): Bar {
  const { what, unit, measured, limit, calls } = row;
  const times = speedUp(row);
  const costs = costsText(calls?.own);
  const notes = [
    limit && `${limit.what}: ${threeDigits(limit.measured.median)} ${unit}`.trim(),
    `${directionOf(row)} is better`,
    costs && `per call: ${costs}`,
  ];
  return {
    name: what,
    note: notes.filter(Boolean).join("; "),
    value: `${threeDigits(measured.median)} ${unit}${times === undefined ? "" : ` · ${threeDigits(times)}×`}`,
    valueNote: standingNote(row),
    valueClass: standingClass(row),
    from: 0.5,
    to: 0.5 + Math.log(times ?? 1) / RANGE / 2,
    color: SECTIONS[sectionOf(row)].color,
    mark: 0.5,
    markColor: "faint",
  };
}
