import { get, poll, storePath } from "./api.ts";
import type { Process } from "./data.ts";
import { caption, el, setRows, table } from "./elements.ts";
import { bytesText, countText, durationText, plural, processText } from "./units.ts";
import type { View } from "./view.ts";

const POLL_MS = 2000;

const amount = (count: number, bytes: number) =>
  count === 0 ? "–" : `${bytesText(bytes)} in ${plural(count, "object")}`;

const collections = (count = 0, ms = 0) => (count === 0 ? "–" : `${countText(count)} in ${durationText(ms)}`);

const WAITS = { object: "an object", space: "space", event: "events" };

function rowOf({ command, isServer, waitsFor, ...held }: Process): string[] {
  return [
    processText(held),
    amount(held.leasedCount, held.leasedBytes),
    amount(held.handledCount, held.handledBytes),
    amount(held.draftCount, held.draftBytes),
    collections(held.forcedCollections, held.forcedCollectionMs),
    collections(held.forcedYoungCollections, held.forcedYoungCollectionMs),
    waitsFor.length === 0 ? "–" : waitsFor.map(each => WAITS[each]).join(", "),
    isServer ? "this server" : (command ?? "unknown"),
  ];
}

export const processes: View = {
  id: "processes",
  title: "Processes",
  draw({ store, container, signal }) {
    const headings = ["Process", "Views", "Refs", "Drafts", "Full GCs", "Young GCs", "Waiting for", "Command"];
    const list = table("Processes", headings, [], "processes");
    const status = el("div");
    const about =
      "Processes that have the store open, what they hold and wait for, and the garbage collections that Plasmid has forced in them. An object that several processes hold counts for each.";
    container.append(caption(about), status, list);
    poll(POLL_MS, signal, status, async () => {
      const { processes } = await get<{ processes: Process[] }>(storePath(store, "processes"), signal);
      const weight = (each: Process) => each.leasedBytes + each.handledBytes + each.draftBytes;
      processes.sort((a, b) => weight(b) - weight(a) || a.pid - b.pid);
      setRows(list, processes.map(rowOf));
      status.replaceChildren();
    });
  },
};
