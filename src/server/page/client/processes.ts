import { get, poll, storePath } from "./api.ts";
import type { MemoryReport, Process } from "./data.ts";
import { caption, el, failure, onTyped, setRows, table } from "./elements.ts";
import { MemoryTables } from "./memory.ts";
import { bytesText, countText, durationText, plural, processText } from "./units.ts";
import type { View } from "./view.ts";

const POLL_MS = 2000;
/** Of the processes that have left pinned objects behind, this many are listed. */
const MAX_DEPARTED = 10;
const COLUMNS = ["Process", "Views", "Refs", "Drafts", "Pinned", "Full GCs", "Young GCs", "Waiting for", "Command"];

const amount = (count = 0, bytes = 0) => (count === 0 ? "–" : `${bytesText(bytes)} in ${plural(count, "object")}`);

const collections = (count = 0, ms = 0) => (count === 0 ? "–" : `${countText(count)} in ${durationText(ms)}`);

const WAITS = { object: "an object", space: "space", event: "events" };

type Pinned = MemoryReport["pinnedByCreator"][number];

function rowOf({ command, isServer, waitsFor, ...held }: Process, pinned: Pinned | undefined): string[] {
  return [
    processText(held),
    amount(held.leasedCount, held.leasedBytes),
    amount(held.handledCount, held.handledBytes),
    amount(held.draftCount, held.draftBytes),
    amount(pinned?.count, pinned?.bytes),
    collections(held.forcedCollections, held.forcedCollectionMs),
    collections(held.forcedYoungCollections, held.forcedYoungCollectionMs),
    waitsFor.length === 0 ? "–" : waitsFor.map(each => WAITS[each]).join(", "),
    isServer ? "this server" : (command ?? "unknown"),
  ];
}

function departedRowOf(pinned: Pinned): string[] {
  const process = pinned.pid === 0 ? "earlier ones" : processText(pinned);
  const note = pinned.pid === 0 ? "have closed the store" : "has closed the store";
  return [process, "–", "–", "–", amount(pinned.count, pinned.bytes), "–", "–", "–", note];
}

/** Returns a row for each process, those that use the most memory first. */
function rowsOf(processes: readonly Process[], pinnedByCreator: readonly Pinned[]): string[][] {
  const creators = new Map(pinnedByCreator.map(pinned => [processText(pinned), pinned]));
  const rows = processes.map(each => {
    const pinned = creators.get(processText(each));
    creators.delete(processText(each));
    const bytes = each.leasedBytes + each.handledBytes + each.draftBytes + (pinned?.bytes ?? 0);
    return { pid: each.pid, bytes, cells: rowOf(each, pinned) };
  });
  for (const pinned of creators.values().take(MAX_DEPARTED)) rows.push({ ...pinned, cells: departedRowOf(pinned) });
  return rows.sort((a, b) => b.bytes - a.bytes || a.pid - b.pid).map(({ cells }) => cells);
}

export const processes: View = {
  id: "processes",
  title: "Processes",
  draw({ store, container, signal }) {
    const list = table("Processes", COLUMNS, [], "processes");
    const memory = new MemoryTables(store);
    const status = el("div");
    const about =
      'What each process holds and waits for, and the garbage collections that Plasmid has forced in it. An object that several processes hold counts for each. A pinned object counts for its creator, which it outlives. The store forgets the ID of an exited process when another takes its place; their objects count together as "earlier ones".';
    container.append(caption(about), status, list, memory.element);
    const load = async () => {
      const prefix = memory.prefix.value;
      const [{ processes }, report] = await Promise.all([
        get<{ processes: Process[] }>(storePath(store, "processes"), signal),
        get<MemoryReport>(storePath(store, "memory", { prefix }), signal),
      ]);
      setRows(list, rowsOf(processes, report.pinnedByCreator));
      if (prefix === memory.prefix.value) memory.draw(report);
      status.replaceChildren();
    };
    onTyped(memory.prefix, () => void load().catch(error => status.replaceChildren(failure(error))));
    poll(POLL_MS, signal, status, load);
  },
};
