import { el, failure, table } from "./elements.ts";

/** Must match the row height in style.css. */
const ROW_HEIGHT = 36;
/** Extra rows rendered above and below the visible ones, so that the Tab key always has a next row to focus. */
const OVERSCAN = 12;
/** Maximum table height in pixels, just below what browsers support. Longer lists scale the scroll position to fit. */
const MAX_HEIGHT = 16_000_000;

export interface Batch<Row> {
  rows: Row[];
  /** Where the next batch begins; null after the last. */
  cursor: string | null;
}

interface Options<Row> {
  name: string;
  columns: readonly string[];
  cells(row: Row): (Node | string)[];
  /** Loads a batch of rows: the first one if `after` is empty. */
  load(after: { cursor?: string }): Promise<Batch<Row>>;
  /** Formats the number of rows, for `status`. */
  describe(count: number): string;
  status: HTMLElement;
  signal: AbortSignal;
}

/** A virtualized table: rows are loaded as the user scrolls, and only the visible ones are rendered. */
export class WindowTable<Row> {
  readonly element: HTMLElement;
  readonly #options: Options<Row>;
  readonly #rows: Row[] = [];
  readonly #drawn = new Map<number, HTMLElement>();
  readonly #above = el("tr", { class: "spacer", "aria-hidden": "true" });
  readonly #below = el("tr", { class: "spacer", "aria-hidden": "true" });
  readonly #table: HTMLElement;
  #after: { cursor?: string } = {};
  #isAll = false;
  #isLoading = false;

  constructor(options: Options<Row>) {
    this.#options = options;
    this.element = table(options.name, options.columns, [], "window");
    this.#table = this.element.querySelector("table")!;
    this.#table.setAttribute("aria-rowcount", "-1");
    this.#table.querySelector("tr")!.setAttribute("aria-rowindex", "1");
    this.#table.querySelector("tbody")!.append(this.#above, this.#below);
    this.element.addEventListener("scroll", () => this.#draw());
    new ResizeObserver(() => this.#draw()).observe(this.element);
    void this.#load();
  }

  async #load(): Promise<void> {
    if (this.#isLoading || this.#isAll) return;
    this.#isLoading = true;
    const { load, describe, status, signal } = this.#options;
    try {
      const { rows, cursor } = await load(this.#after);
      for (const row of rows) this.#rows.push(row);
      if (cursor === null) this.#isAll = true;
      else this.#after = { cursor };
      // The total row count is unknown until the last batch.
      this.#table.setAttribute("aria-rowcount", this.#isAll ? String(this.#rows.length + 1) : "-1");
      const count = describe(this.#rows.length);
      status.textContent = this.#isAll ? count : `the first ${count}; scroll for more`;
      this.#isLoading = false;
      this.#draw();
    } catch (error) {
      if (!signal.aborted) status.replaceChildren(failure(error));
    }
  }

  #draw(): void {
    const { scrollTop, clientHeight } = this.element;
    const height = (this.#rows.length + 1) * ROW_HEIGHT; // one extra row for the header
    const shown = Math.min(height, MAX_HEIGHT);
    // Offset into the full list. Equals scrollTop unless the list exceeds MAX_HEIGHT.
    const top = shown <= clientHeight ? scrollTop : (scrollTop / (shown - clientHeight)) * (height - clientHeight);
    const from = Math.max(0, Math.floor(top / ROW_HEIGHT) - OVERSCAN, Math.ceil((top - scrollTop) / ROW_HEIGHT));
    const to = Math.min(this.#rows.length, Math.ceil((top + clientHeight) / ROW_HEIGHT) + OVERSCAN);
    for (const [i, row] of this.#drawn) {
      if (i >= from && i < to) continue;
      row.remove();
      this.#drawn.delete(i);
    }
    // Don't move rows that stay visible: they would lose the focus.
    let next: Element = this.#below;
    for (let i = to - 1; i >= from; i--) {
      let row = this.#drawn.get(i);
      if (row === undefined) {
        const cells = this.#options.cells(this.#rows[i]!).map(cell => el("td", {}, cell));
        row = el("tr", { "aria-rowindex": String(i + 2) }, ...cells);
        this.#drawn.set(i, row);
        next.before(row);
      }
      next = row;
    }
    const above = from * ROW_HEIGHT - top + scrollTop;
    this.#above.style.height = `${above}px`;
    this.#below.style.height = `${Math.max(0, shown - ROW_HEIGHT - above - (to - from) * ROW_HEIGHT)}px`;
    if (to > this.#rows.length - OVERSCAN * 2) void this.#load();
  }
}
