import type { TraceEvent } from "../../../tasks/protocol/trace.ts";
import { get, poll, storePath } from "./api.ts";
import type { TaskReport } from "./data.ts";
import { button, el, facts, failure, table } from "./elements.ts";
import { bytesText, plural } from "./units.ts";
import type { View } from "./view.ts";

const POLL_MS = 1000;
/** Time span of the timeline. */
const TIMELINE_MS = 10_000;
const LANE_HEIGHT = 22;
const SVG = "http://www.w3.org/2000/svg";

function svg(tag: string, attributes: Record<string, string | number>, text?: string): SVGElement {
  const element = document.createElementNS(SVG, tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, String(value));
  if (text !== undefined) element.textContent = text;
  return element;
}

/** Draws recent activity, with one lane per worker and one bar per task. */
function timeline(spans: readonly TraceEvent[]): HTMLElement {
  const end = Math.max(0, ...spans.map(({ ts, dur }) => ts + dur));
  const from = end - TIMELINE_MS * 1000;
  const shown = spans.filter(({ ts, dur }) => ts + dur > from);
  const workers = [...new Set(shown.map(({ pid }) => pid))].sort((a, b) => a - b);
  if (shown.length === 0) return el("p", {}, "No task has run yet.");
  const percent = (us: number) => `${(us / (TIMELINE_MS * 1000)) * 100}%`;
  const label = `The last ${TIMELINE_MS / 1000} seconds: ${plural(shown.length, "task")} in ${plural(workers.length, "worker")}`;
  const picture = svg("svg", {
    class: "timeline",
    height: workers.length * LANE_HEIGHT,
    role: "img",
    "aria-label": label,
  });
  for (const { name, ts, dur, pid, args } of shown) {
    const start = Math.max(ts, from);
    const bar = svg("rect", {
      x: percent(start - from),
      y: workers.indexOf(pid) * LANE_HEIGHT + 2,
      width: percent(Math.max(ts + dur - start, TIMELINE_MS)),
      height: LANE_HEIGHT - 4,
      class: args.failed ? "failed" : "done",
    });
    bar.append(
      svg("title", {}, `${name}, ${(dur / 1000).toFixed(1)} ms in process ${pid}${args.failed ? ", failed" : ""}`),
    );
    picture.append(bar);
  }
  return el("div", {}, el("p", { class: "caption" }, label), picture as unknown as HTMLElement);
}

/** Downloads the recent tasks in the format of Chrome's trace viewer. */
async function download(store: string, signal: AbortSignal): Promise<void> {
  const trace = await get<TraceEvent[]>(storePath(store, "tasks/trace"), signal);
  const url = URL.createObjectURL(new Blob([JSON.stringify(trace)], { type: "application/json" }));
  el("a", { href: url, download: `${store}-tasks.json` }).click();
  URL.revokeObjectURL(url);
}

function drawReport({ waiting, running, done, failed, workers, tasks: found, actors }: TaskReport): HTMLElement[] {
  const process = (pid: number) => (pid === 0 ? "–" : String(pid));
  return [
    facts({
      Waiting: String(waiting),
      Running: String(running),
      Done: failed === 0 ? String(done) : `${done}, ${failed} of them failed`,
    }),
    el("h2", {}, "Workers"),
    table(
      "Workers",
      ["Process", "Assigned", "Finished", "Memory"],
      workers.map(({ pid, tasks: count, finished, rss }) => [
        String(pid),
        plural(count, "task"),
        plural(finished, "task"),
        rss === 0 ? "–" : bytesText(rss),
      ]),
    ),
    el("h2", {}, "Tasks"),
    found.length === 0
      ? el("p", {}, "All tasks are done.")
      : table(
          "Tasks",
          ["Task", "State", "Process"],
          found.map(({ task, state, pid }) => [task, state, process(pid)]),
        ),
    el("h2", {}, "Actors"),
    actors.length === 0
      ? el("p", {}, "No actors.")
      : table(
          "Actors",
          ["Class", "Name", "Process", "Calls", "Restarts", "Note"],
          actors.map(({ type, name, pid, calls, restarts, isOutdated }) => [
            type,
            name ?? "–",
            String(pid),
            String(calls),
            String(restarts),
            isOutdated ? "outdated code" : "",
          ]),
        ),
  ];
}

export const tasks: View = {
  id: "tasks",
  title: "Tasks",
  draw({ store, container, signal }) {
    const status = el("div");
    const picture = el("div");
    const report = el("div", {}, el("p", {}, "Loading…"));
    const save = button("Save the trace", () => {
      download(store, signal).catch(error => signal.aborted || status.replaceChildren(failure(error)));
    });
    container.append(status, picture, save, report);
    poll(POLL_MS, signal, status, async () => {
      const [found, spans] = await Promise.all([
        get<TaskReport>(storePath(store, "tasks"), signal),
        get<TraceEvent[]>(storePath(store, "tasks/trace"), signal),
      ]);
      report.replaceChildren(...drawReport(found));
      picture.replaceChildren(timeline(spans));
      status.replaceChildren();
    });
  },
};
