import { get, poll, storePath } from "./api.ts";
import type { RecentTask, RecentTasks, TaskDetails } from "./data.ts";
import { button, caption, choice, el, facts, fields, labelled, setRows, table } from "./elements.ts";
import { timeline } from "./timeline.ts";
import { clockText, countText, durationText } from "./units.ts";
import { addressOf, type View, type ViewContext } from "./view.ts";

const POLL_MS = 1000;
const FIRST_ROWS = 10;
const MORE_ROWS = 50;
const SPANS: Record<string, string> = {
  1000: "last second",
  10000: "last 10 seconds",
  60000: "last minute",
  3600000: "last hour",
};

/** It has the run, because ids start again when the server restarts. */
const addressOfTask = ({ store, run }: ViewContext, id: number) => addressOf(store, "task", { id: String(id), run });
const stateOf = ({ state }: Pick<RecentTask, "state">) => el("span", { class: `state ${state}` }, state);

function cellsOf(context: ViewContext, recent: RecentTask): (Node | string)[] {
  const { task, pid, endMs, durationMs, error, thrown, hasLog, index } = recent;
  // The other columns already show the task and its process.
  const note = thrown ?? error ?? (hasLog ? el("small", {}, "has a log") : "");
  return [
    el("a", { href: addressOfTask(context, recent.id) }, task),
    stateOf(recent),
    endMs === null ? "–" : clockText(new Date(endMs)),
    durationMs === null ? "–" : durationText(durationMs),
    pid === 0 ? "–" : String(pid),
    index === undefined ? note : el("span", {}, el("b", {}, `index ${index}: `), note),
  ];
}

/** The timeline and the list of recent tasks. `actions` are shown next to the timeline's controls. */
export function recentTasks(context: ViewContext, ...actions: HTMLElement[]): HTMLElement {
  const { store, query, signal } = context;
  let recent: RecentTasks = { tasks: [], failures: [] };
  let isPaused = false;
  let rowCount = FIRST_ROWS;
  const picture = el("div", { class: "picture" });
  const list = table("Recent calls", ["Task or method", "State", "Ended", "Duration", "Process", "Note"], [], "recent");
  const count = el("span", { class: "caption" });

  const drawTimeline = () => {
    const onSelect = (task: RecentTask) => location.assign(addressOfTask(context, task.id));
    const options = { spanMs: Number(span.value), spanText: SPANS[span.value]!, width: picture.clientWidth, onSelect };
    picture.replaceChildren(...timeline(recent.tasks, options));
  };
  const drawList = () => {
    const all = kind.value === "failed" ? recent.failures : recent.tasks;
    const matching = all.filter(({ task }) => task.includes(search.value));
    const rows = matching.slice(0, rowCount).map(task => cellsOf(context, task));
    setRows(list, rows);
    more.hidden = rows.length === matching.length;
    count.textContent = rows.length === 0 ? "No such calls." : `${rows.length} of ${countText(matching.length)}`;
  };
  const onFilter = () => {
    // Keep the filter in the URL, so that it still applies after a visit to a task.
    history.replaceState(null, "", addressOf(store, "tasks", { state: kind.value, name: search.value }));
    drawList();
  };
  const span = choice(SPANS, "10000", drawTimeline);
  const kind = choice({ "": "all", failed: "failed" }, query.get("state") ?? "", onFilter);
  const search = el("input", { type: "search", value: query.get("name") ?? "", autocomplete: "off" });
  search.addEventListener("input", onFilter);
  const more = button("Show more", () => {
    rowCount += MORE_ROWS;
    drawList();
  });
  const pause = button("Pause", () => {
    isPaused = !isPaused;
    pause.textContent = isPaused ? "Resume" : "Pause";
  });

  const status = el("div");
  let drawn = "";
  poll(POLL_MS, signal, status, async () => {
    const found = isPaused ? recent : await get<RecentTasks>(storePath(store, "tasks/recent"), signal);
    status.replaceChildren();
    // Redraw only after a change, because a redraw takes the focus from a link.
    const text = JSON.stringify(found);
    if (text === drawn || isPaused) return;
    [recent, drawn] = [found, text];
    drawTimeline();
    drawList();
  });
  addEventListener("resize", drawTimeline, { signal });
  return el(
    "div",
    {},
    el("h2", {}, "Timeline"),
    caption("Up to 1,000 finished calls by process, ending with the latest. Click a bar for details."),
    fields(labelled("Span", span), pause, ...actions),
    status,
    picture,
    el("h2", {}, "Recent calls"),
    fields(labelled("State", kind), labelled("Name contains", search)),
    list,
    fields(more, count),
  );
}

function detailsOf(details: TaskDetails): HTMLElement[] {
  const { task, pid, attempts, endMs, durationMs, error, log, isLogTruncated, isActor } = details;
  const lines = log.map(({ printed, isError }) => el("span", isError ? { class: "failure" } : {}, printed));
  return [
    el("h2", { class: "name" }, task),
    facts({
      State: stateOf(details),
      ...(details.index !== undefined && { "Item's index": String(details.index) }),
      ...(endMs !== null && { Ended: new Date(endMs).toLocaleString("en-GB") }),
      ...(durationMs !== null && { Duration: durationText(durationMs) }),
      ...(pid !== 0 && { Process: String(pid) }),
      Attempts: String(attempts),
    }),
    ...(error === null ? [] : [el("h2", {}, "Error"), el("pre", { class: "output failure" }, error.message)]),
    ...(error?.stack
      ? [el("h2", {}, "Stack, properties and causes"), el("pre", { class: "output" }, error.stack)]
      : []),
    el("h2", {}, "Log"),
    ...(isLogTruncated ? [caption("This is only the end. See the server's output for all.")] : []),
    log.length === 0
      ? el("p", {}, isActor ? "The output of actors is not recorded here." : "The task has not written to the console.")
      : el("pre", { class: "output" }, ...lines),
  ];
}

export const task: View = {
  id: "task",
  title: "Task",
  parent: "tasks",
  draw(context) {
    const { store, run, query, container, signal } = context;
    const id = Number(query.get("id"));
    if ((query.get("run") ?? run) !== run) {
      const text = `Task ${id} belonged to an earlier run of the server, so its record is gone. `;
      container.append(el("p", {}, text, el("a", { href: addressOf(store, "tasks") }, "Show the current tasks")));
      return;
    }
    history.replaceState(null, "", addressOfTask(context, id));
    const path = storePath(store, `tasks/recent/${id}`);
    const status = el("div", {}, el("p", {}, "Loading…"));
    const details = el("div");
    const finished = new AbortController();
    container.append(status, details);
    poll(POLL_MS, AbortSignal.any([signal, finished.signal]), status, async () => {
      const found = await get<TaskDetails>(path, signal);
      if (found.state !== "running") finished.abort();
      status.replaceChildren();
      details.replaceChildren(...detailsOf(found));
    });
  },
};
