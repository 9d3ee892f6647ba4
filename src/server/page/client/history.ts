import { get, poll, storePath } from "./api.ts";
import type { Chart } from "./chart.ts";
import type { History, Sample } from "./data.ts";
import { choice, el, fields, labelled } from "./elements.ts";
import type { ViewContext } from "./view.ts";

const POLL_MS = 1000;
const HOUR_MS = 3_600_000;
const RANGES = { [HOUR_MS]: "last hour", 900000: "last 15 minutes", 120000: "last 2 minutes" };

/** Samples that are this many intervals apart are not joined by a line: the server was down, or the store locked. */
const GAP_INTERVALS = 4;

/** Shows charts of a store's history, and keeps them up to date. `more` are further cells of their grid. */
export function historyCharts(
  { container, store, signal }: Pick<ViewContext, "container" | "store" | "signal">,
  charts: readonly Chart[],
  ...more: HTMLElement[]
): void {
  let samples: Sample[] = [];
  let latest: History | undefined;
  const draw = () => {
    if (latest === undefined) return;
    const { current, intervalMs } = latest;
    // Skip a sample right before the current one, because a rate over a few milliseconds would be noise.
    const all = [...samples.filter(({ time }) => time < current.time - POLL_MS), current];
    for (const chart of charts) chart.update(all, current.time - Number(range.value), GAP_INTERVALS * intervalMs);
  };
  const range = choice(RANGES, String(HOUR_MS), draw);
  const status = el("div");
  container.append(
    fields(labelled("Period", range), status),
    el("div", { class: "charts" }, ...charts.map(({ element }) => element), ...more),
  );
  signal.addEventListener("abort", () => {
    for (const chart of charts) chart.destroy();
  });
  poll(POLL_MS, signal, status, async () => {
    latest = await get<History>(storePath(store, "history", { since: String(samples.at(-1)?.time ?? 0) }), signal);
    samples = withinHour([...samples, ...latest.samples], latest.current.time);
    status.replaceChildren();
    draw();
  });
}

/** Returns the samples of the hour before `end`, in ascending order even if the server's clock was set back. */
function withinHour(samples: readonly Sample[], end: number): Sample[] {
  const ascending: Sample[] = [];
  for (const sample of samples.toReversed())
    if (sample.time < (ascending.at(-1)?.time ?? end) && sample.time >= end - HOUR_MS) ascending.push(sample);
  return ascending.reverse();
}
