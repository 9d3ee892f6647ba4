import { get, poll, storePath } from "./api.ts";
import type { Process } from "./data.ts";
import { el, table, tableRow } from "./elements.ts";
import { bytesText, plural, processText } from "./units.ts";
import type { View } from "./view.ts";

const POLL_MS = 2000;

const amount = (count: number, bytes: number) =>
  count === 0 ? "–" : `${bytesText(bytes)} in ${plural(count, "object")}`;

const WAITS = { object: "an object", space: "space", event: "events" };

function rowOf({ command, isServer, waitsFor, ...held }: Process): string[] {
  return [
    processText(held),
    amount(held.leasedCount, held.leasedBytes),
    amount(held.handledCount, held.handledBytes),
    amount(held.draftCount, held.draftBytes),
    waitsFor.length === 0 ? "–" : waitsFor.map(each => WAITS[each]).join(", "),
    isServer ? "this server" : (command ?? "unknown"),
  ];
}

export const processes: View = {
  id: "processes",
  title: "Processes",
  draw({ store, container, signal }) {
    const list = table("Processes", ["Process", "Leases", "Refs", "Drafts", "Waiting for", "Command"], []);
    list.classList.add("processes");
    const body = list.querySelector("tbody")!;
    const status = el("div");
    container.append(
      el(
        "p",
        { class: "caption" },
        "Processes that have the store open, what they hold, and what they are waiting for.",
      ),
      status,
      list,
    );
    poll(POLL_MS, signal, status, async () => {
      const { processes } = await get<{ processes: Process[] }>(storePath(store, "processes"), signal);
      const weight = (each: Process) => each.leasedBytes + each.handledBytes + each.draftBytes;
      processes.sort((a, b) => weight(b) - weight(a) || a.pid - b.pid);
      body.replaceChildren(...processes.map(each => tableRow(rowOf(each))));
      status.replaceChildren();
    });
  },
};
