import { Chart } from "./chart.ts";
import type { Stats } from "./data.ts";
import { el, facts, failure } from "./elements.ts";
import { HeapPicture } from "./heap.ts";
import { bytesText, countText } from "./units.ts";
import type { View } from "./view.ts";

const rateText = (rate: number) => `${rate < 10 && rate > 0 ? rate.toFixed(1) : countText(rate)}/s`;

function charts(): Chart[] {
  return [
    new Chart("Space", "Memory used by objects, and disk used by spill files.", bytesText, [
      { label: "capacity", color: "faint", isDashed: true, of: ({ stats }) => stats.capacity },
      { label: "memory", color: "first", of: ({ stats }) => stats.used },
      { label: "disk", color: "second", of: ({ stats }) => stats.diskBytes },
    ]),
    new Chart("Held memory", "Memory by type of hold. An object can count under several.", bytesText, [
      { label: "leases", color: "first", of: ({ kept }) => kept.lease },
      { label: "refs", color: "second", of: ({ kept }) => kept.handle },
      { label: "pins", color: "third", of: ({ kept }) => kept.pin },
      { label: "containers", color: "fourth", of: ({ kept }) => kept.containment },
      { label: "evictable", color: "faint", of: ({ kept }) => kept.cache },
    ]),
    new Chart("Activity", "Objects per second.", rateText, [
      { label: "puts", color: "first", of: ({ rates }) => rates.puts },
      { label: "evictions", color: "fourth", of: ({ rates }) => rates.evictions },
      { label: "spills", color: "second", of: ({ rates }) => rates.spills },
      { label: "restores", color: "third", of: ({ rates }) => rates.restores },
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
      stats.spillFolders === 0
        ? "spilling is off"
        : `${countText(stats.spilled)} objects, ${bytesText(stats.spilledBytes)}`,
    Processes: countText(stats.clients),
  });
}

export const overview: View = {
  id: "overview",
  title: "Overview",
  draw({ container, store, sampler, signal }) {
    const drawn = charts();
    const heap = new HeapPicture(store, signal);
    const top = el("div", {}, el("p", {}, "Loading…"));
    container.append(top, el("div", { class: "charts" }, ...drawn.map(({ element }) => element), heap.element));
    signal.addEventListener("abort", () => {
      for (const chart of drawn) chart.destroy();
    });
    sampler.follow(signal, () => {
      const last = sampler.samples.at(-1);
      top.replaceChildren(
        ...(sampler.error === undefined ? [] : [failure(sampler.error)]),
        ...(last === undefined ? [] : [summary(last.stats)]),
      );
      if (last !== undefined) for (const chart of drawn) chart.update(sampler.samples);
    });
  },
};
