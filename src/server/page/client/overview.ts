import { get, poll, storePath } from "./api.ts";
import { Chart, rateOf } from "./chart.ts";
import type { Stats } from "./data.ts";
import { el, facts } from "./elements.ts";
import { HeapPicture } from "./heap.ts";
import { historyCharts } from "./history.ts";
import { bytesText, countText, rateText } from "./units.ts";
import type { View } from "./view.ts";

const POLL_MS = 1000;

function charts(): Chart[] {
  return [
    new Chart("Space", "Memory used by objects, and disk used by spill files.", bytesText, [
      { label: "capacity", color: "faint", isDashed: true, of: ({ capacity }) => capacity },
      { label: "memory", color: "first", of: ({ used }) => used },
      { label: "disk", color: "second", of: ({ diskBytes }) => diskBytes },
    ]),
    new Chart("Held memory", "An object counts once under each kind that holds it.", bytesText, [
      { label: "view", color: "first", of: ({ held }) => held.lease },
      { label: "ref", color: "second", of: ({ held }) => held.handle },
      { label: "pin", color: "third", of: ({ held }) => held.pin },
      { label: "contained", color: "fourth", of: ({ held }) => held.containment },
      { label: "evictable", color: "faint", of: ({ held }) => held.cache },
    ]),
    new Chart("Activity", "Objects per second.", rateText, [
      { label: "puts", color: "first", of: rateOf(({ sealedTotal }) => sealedTotal) },
      { label: "evictions", color: "fourth", of: rateOf(({ evictedTotal }) => evictedTotal) },
      { label: "spills", color: "second", of: rateOf(({ spilledTotal }) => spilledTotal) },
      { label: "restores", color: "third", of: rateOf(({ restoredTotal }) => restoredTotal) },
    ]),
  ];
}

function summary(stats: Stats): HTMLElement {
  const free = stats.capacity - stats.used;
  return facts({
    "In use": `${bytesText(stats.used)} of ${bytesText(stats.capacity)} (${Math.round((stats.used / stats.capacity) * 100)}%)`,
    Free: `${bytesText(free)}, largest block ${bytesText(stats.largest)}`,
    Objects: `${countText(stats.objects)} of at most ${countText(stats.maxObjects)}`,
    "On disk":
      stats.spillDirectories === 0 && stats.spilled === 0
        ? "spilling is off"
        : `${countText(stats.spilled)} objects, ${bytesText(stats.spilledBytes)}`,
    Processes: countText(stats.clients),
  });
}

export const overview: View = {
  id: "overview",
  title: "Overview",
  draw(context) {
    const { container, store, signal } = context;
    const top = el("div", {}, el("p", {}, "Loading…"));
    container.append(top);
    historyCharts(context, charts(), new HeapPicture(store, signal).element);
    poll(POLL_MS, signal, top, async () => top.replaceChildren(summary(await get(storePath(store, "stats"), signal))));
  },
};
