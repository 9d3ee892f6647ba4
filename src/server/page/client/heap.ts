import { get, poll, storePath } from "./api.ts";
import type { HeapMap } from "./data.ts";
import { caption, color, el } from "./elements.ts";
import { bytesText, countText } from "./units.ts";

const POLL_MS = 2000;
const CELLS = 1024;
/** The grid widths to choose from, depending on the screen size. Each one divides `CELLS` evenly. */
const COLUMNS = [128, 64, 32];
const MIN_CELL_PX = 8;
const GAP = 1;

/** Theme colour for each kind of heap content. */
const KINDS = { held: "first", evictable: "faint", free: "panel" } as const;

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0);

/**
 * A heap map that shows fragmentation. Cells are equal ranges of the heap in address order, filled in proportion to
 * their use. The legend shows the totals as text, for screen readers too.
 */
export class HeapPicture {
  readonly element: HTMLElement;
  readonly #canvas = el("canvas", { class: "heap", role: "img", "aria-label": "Map of the heap" });
  readonly #caption = caption("…");
  readonly #values = { held: el("dd", {}, "…"), evictable: el("dd", {}, "…"), free: el("dd", {}, "…") };
  #map: HeapMap | undefined;

  constructor(store: string, signal: AbortSignal) {
    const legend = Object.entries(this.#values).map(([kind, value]) =>
      el("div", {}, el("dt", {}, el("i", { class: `swatch ${KINDS[kind as keyof typeof KINDS]}` }), kind), value),
    );
    this.element = el(
      "section",
      { class: "chart" },
      el("h2", {}, "Heap"),
      this.#caption,
      el("dl", { class: "legend" }, ...legend),
      this.#canvas,
    );
    const observer = new ResizeObserver(() => this.#draw());
    observer.observe(this.element);
    signal.addEventListener("abort", () => observer.disconnect());
    poll(POLL_MS, signal, this.#caption, async () => {
      this.#map = await get<HeapMap>(storePath(store, "heap", { parts: String(CELLS) }), signal);
      this.#describe(this.#map);
      this.#draw();
    });
  }

  #describe({ partBytes, kept, cache }: HeapMap): void {
    const free = kept.map((bytes, i) => Math.max(0, partBytes - bytes - cache[i]!));
    const empty = free.filter(bytes => bytes === partBytes).length;
    const full = free.filter(bytes => bytes === 0).length;
    this.#values.held.textContent = bytesText(sum(kept));
    this.#values.evictable.textContent = bytesText(sum(cache));
    this.#values.free.textContent = bytesText(sum(free));
    this.#caption.textContent = `Each cell is ${bytesText(partBytes)} of memory, filled in proportion to its use.`;
    const texts = [`${countText(full)} full`, `${countText(kept.length - full - empty)} partly full`, `${empty} empty`];
    this.#canvas.setAttribute("aria-label", `Map of the heap: ${texts.join(", ")} cells`);
  }

  #draw(): void {
    const width = this.#canvas.clientWidth;
    if (this.#map === undefined || width === 0) return;
    const { partBytes, kept, cache } = this.#map;
    const columns = COLUMNS.find(count => width / count >= MIN_CELL_PX) ?? COLUMNS.at(-1)!;
    const size = width / columns;
    const scale = devicePixelRatio;
    this.#canvas.width = Math.round(width * scale);
    this.#canvas.height = Math.round((CELLS / columns) * size * scale);
    const context = this.#canvas.getContext("2d")!;
    context.scale(scale, scale);
    const colors = [color(KINDS.held), color(KINDS.evictable), color(KINDS.free)];
    for (let i = 0; i < CELLS; i++) {
      const left = (i % columns) * size;
      let bottom = (Math.floor(i / columns) + 1) * size;
      const shares = [kept[i]! / partBytes, cache[i]! / partBytes];
      for (const [kind, share] of [...shares, 1 - shares[0]! - shares[1]!].entries()) {
        const height = share * (size - GAP);
        if (height <= 0) continue;
        context.fillStyle = colors[kind]!;
        context.fillRect(left, bottom - height, size - GAP, height);
        bottom -= height;
      }
    }
  }
}
