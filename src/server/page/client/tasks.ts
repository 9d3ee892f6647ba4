import type { TraceEvent } from "../../../tasks/protocol/trace.ts";
import { get, poll, storePath } from "./api.ts";
import type { TaskReport } from "./data.ts";
import { button, caption, el, facts, failure, table } from "./elements.ts";
import { recentTasks } from "./recent-tasks.ts";
import { bytesText, countText, durationText, plural } from "./units.ts";
import { addressOf, type View } from "./view.ts";

const POLL_MS = 1000;
const CALL_COLUMNS = ["Task or method", "Waiting", "Running", "Done", "Failed", "Cancelled", "Typical duration"];
const ACTOR_COLUMNS = ["Class", "Name", "Node", "State", "Process", "Pending calls", "Restarts", "Note"];

/** Downloads the recent calls in the format of Chrome's trace viewer. */
async function download(store: string, signal: AbortSignal): Promise<void> {
  const trace = await get<TraceEvent[]>(storePath(store, "tasks/trace"), signal);
  const url = URL.createObjectURL(new Blob([JSON.stringify(trace)], { type: "application/json" }));
  el("a", { href: url, download: `${store}-tasks.json` }).click();
  URL.revokeObjectURL(url);
}

function section(
  title: string,
  columns: string[],
  rows: (Node | string)[][],
  className = "",
  about = "",
): HTMLElement[] {
  if (rows.length === 0) return [];
  return [el("h2", {}, title), ...(about === "" ? [] : [caption(about)]), table(title, columns, rows, className)];
}

function stateText({ waiting, running, done, tasks, actors }: TaskReport): string {
  if (waiting + running > 0) return `${countText(done)} of ${plural(waiting + running + done, "call")} have finished.`;
  const isElsewhere = tasks.length > 0 || actors.some(({ calls, node }) => node !== undefined && calls > 0);
  return isElsewhere ? "The unfinished calls run on other nodes, which count them." : "No call is waiting or running.";
}

/** How far the work is, which stage is slow, and which actors have died. */
function summary(store: string, report: TaskReport): HTMLElement[] {
  const { waiting, running, done, failed, cancelled, calls, groups, deaths, deathCount } = report;
  const failures = (count: number, name = "") =>
    count === 0
      ? "0"
      : el("a", { class: "failure", href: addressOf(store, "tasks", { state: "failed", name }) }, countText(count));
  const callRows = calls.map(row => [
    row.task,
    ...[row.waiting, row.running, row.succeeded].map(countText),
    failures(row.failed, row.task),
    countText(row.cancelled),
    row.medianMs === null ? "–" : durationText(row.medianMs),
  ]);
  const groupRows = groups.map(({ type, actors, waiting, running }) => [
    type,
    ...[actors.length, waiting, running].map(countText),
  ]);
  const deathRows = deaths.map(({ type, name, pid, node, cause, willRestart, atMs }) => [
    name === undefined ? type : `${type} ${name}`,
    willRestart ? "restarted" : "stopped",
    new Date(atMs).toLocaleString("en-GB"),
    `${pid === 0 ? "–" : pid}${node === undefined ? "" : ` on ${node}`}`,
    el("span", { class: "output" }, cause),
  ]);
  const shown = deathCount > deaths.length ? `The last ${deaths.length} of ${countText(deathCount)}.` : "";
  const about =
    "Received since the server started; clients may hold more. A map's chunk or batch is one call. Durations are recent medians.";
  return [
    facts({
      Waiting: countText(waiting),
      Running: countText(running),
      Done: countText(done - failed - cancelled),
      Failed: failures(failed),
      Cancelled: countText(cancelled),
    }),
    el("p", {}, stateText(report)),
    ...section("Calls", CALL_COLUMNS, callRows, "figures", about),
    ...section("Groups", ["Class", "Actors", "Waiting", "Running"], groupRows, "figures counters"),
    ...section("Deaths of actors", ["Actor", "Then", "Time", "Process", "Cause"], deathRows, "recent deaths", shown),
  ];
}

function drawReport({ workers, tasks: found, actors, node: here }: TaskReport): HTMLElement[] {
  const process = (pid: number) => (pid === 0 ? "–" : String(pid));
  const workerRows = workers.map(({ pid, tasks: count, finished, rss }) => [
    String(pid),
    plural(count, "task"),
    plural(finished, "task"),
    rss === 0 ? "–" : bytesText(rss),
  ]);
  const taskRows = found.map(({ task, state, pid, node, waitsFor }) => [
    task,
    waitsFor ? `waits for ${waitsFor}` : node ? `on node ${node}` : state,
    process(pid),
  ]);
  const actorRows = actors.map(({ type, name, pid, calls, restarts, isOutdated, node, state, note }) => [
    type,
    name ?? "–",
    (state === "waiting" ? undefined : (node ?? here)) ?? "–",
    el("span", { class: note === undefined ? "state" : "state failed" }, state),
    process(pid),
    String(calls),
    String(restarts),
    [note, isOutdated && "outdated code"].filter(Boolean).join("; "),
  ]);
  return [
    ...section("Workers", ["Process", "Assigned", "Finished", "Memory"], workerRows),
    ...section("Unfinished tasks", ["Task", "State", "Process"], taskRows),
    ...section("Actors", ACTOR_COLUMNS, actorRows),
  ];
}

export const tasks: View = {
  id: "tasks",
  title: "Tasks",
  draw(context) {
    const { store, container, signal } = context;
    const top = el("div", {}, el("p", {}, "Loading…"));
    const report = el("div");
    const saveStatus = el("div");
    const save = button("Save the trace", () => {
      saveStatus.replaceChildren();
      download(store, signal).catch(error => saveStatus.replaceChildren(failure(error)));
    });
    const recent = recentTasks(context, save, saveStatus);
    let showsList = context.query.has("state");
    container.append(top, recent, report);
    poll(POLL_MS, signal, top, async () => {
      const found = await get<TaskReport>(storePath(store, "tasks"), signal);
      // A redraw would take the focus from a link.
      const next = el("div", {}, ...summary(store, found));
      if (!next.isEqualNode(top.firstChild)) top.replaceChildren(next);
      report.replaceChildren(...drawReport(found));
      if (showsList) recent.querySelector(".recent")!.scrollIntoView({ block: "center" });
      showsList = false;
    });
  },
};
