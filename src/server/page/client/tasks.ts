import type { TraceEvent } from "../../../tasks/protocol/trace.ts";
import { get, poll, storePath } from "./api.ts";
import type { TaskReport } from "./data.ts";
import { button, el, facts, failure, table } from "./elements.ts";
import { recentTasks } from "./recent-tasks.ts";
import { bytesText, countText, plural } from "./units.ts";
import type { View } from "./view.ts";

const POLL_MS = 1000;
const ACTOR_COLUMNS = ["Class", "Name", "Node", "State", "Process", "Pending calls", "Restarts", "Note"];

/** Downloads the recent tasks in the format of Chrome's trace viewer. */
async function download(store: string, signal: AbortSignal): Promise<void> {
  const trace = await get<TraceEvent[]>(storePath(store, "tasks/trace"), signal);
  const url = URL.createObjectURL(new Blob([JSON.stringify(trace)], { type: "application/json" }));
  el("a", { href: url, download: `${store}-tasks.json` }).click();
  URL.revokeObjectURL(url);
}

function summary({ waiting, running, done, failed }: TaskReport): HTMLElement {
  return facts({
    Waiting: countText(waiting),
    Running: countText(running),
    Done: failed === 0 ? countText(done) : `${countText(done)}, ${countText(failed)} of them failed`,
  });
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
  const section = (title: string, columns: string[], rows: (Node | string)[][], ifEmpty?: string) => [
    el("h2", {}, title),
    rows.length === 0 && ifEmpty !== undefined ? el("p", {}, ifEmpty) : table(title, columns, rows),
  ];
  return [
    ...section("Workers", ["Process", "Assigned", "Finished", "Memory"], workerRows),
    ...section("Unfinished tasks", ["Task", "State", "Process"], taskRows, "All tasks are done."),
    ...section("Actors", ACTOR_COLUMNS, actorRows, "No actors."),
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
    container.append(top, recentTasks(context, save, saveStatus), report);
    poll(POLL_MS, signal, top, async () => {
      const found = await get<TaskReport>(storePath(store, "tasks"), signal);
      top.replaceChildren(summary(found));
      report.replaceChildren(...drawReport(found));
    });
  },
};
