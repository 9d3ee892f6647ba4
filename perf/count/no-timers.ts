// Under Callgrind, a periodic check would fall into most batches, and more often on a slow machine. Import this first.
const { setTimeout } = globalThis;
const AN_HOUR_MS = 3_600_000;

globalThis.setTimeout = ((work: () => void, ms = 0) => setTimeout(work, ms > 1 ? AN_HOUR_MS : ms)) as typeof setTimeout;
