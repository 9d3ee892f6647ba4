import type { MemoryReport } from "./data.ts";
import { caption, el, labelled, searchFields, setRows, table } from "./elements.ts";
import { bytesText, countText } from "./units.ts";
import { addressOf } from "./view.ts";

const HOLDERS: Record<keyof MemoryReport["held"], string> = {
  pin: "pins and names",
  containment: "other objects",
  lease: "views",
  handle: "refs",
  draft: "drafts",
  cache: "nothing (evictable)",
};

const KINDS: Record<string, string> = { unnamed: "no name", internal: "internal objects", other: "all others" };

/** Shows what uses a store's memory, by kind of holder and by prefix of name. */
export class MemoryTables {
  readonly element: HTMLElement;
  /** Narrows the table of prefixes. */
  readonly prefix = el("input", { type: "search", autocomplete: "off" });
  readonly #store: string;
  readonly #holders = table("Memory by holder", ["Held by", "Memory"], [], "figures memory");
  readonly #groups = table("Memory by name", ["Prefix", "Objects", "Memory", "Pinned"], [], "figures memory");
  #drawnGroups = "";

  constructor(store: string) {
    this.#store = store;
    this.element = el(
      "div",
      {},
      el("h2", {}, "Memory by holder"),
      caption("An object counts once under each kind that holds it."),
      this.#holders,
      el("h2", {}, "Memory by name"),
      caption("A pinned collection includes the parts that its updates have left without a name."),
      searchFields(labelled("Name begins with", this.prefix)),
      this.#groups,
    );
  }

  draw({ held, groups }: MemoryReport): void {
    const holders = Object.entries(HOLDERS).map(([kind, text]) => [text, bytesText(held[kind as keyof typeof held])]);
    setRows(this.#holders, holders);
    // Redraw only after a change, because a redraw takes the focus from a link.
    const text = JSON.stringify(groups);
    if (text === this.#drawnGroups) return;
    this.#drawnGroups = text;
    const rows = groups.map(({ count, bytes, pinnedBytes, ...group }) => [
      "prefix" in group
        ? el("a", { href: addressOf(this.#store, "objects", { prefix: group.prefix, sort: "bytes" }) }, group.prefix)
        : el("small", {}, KINDS[group.kind] ?? `${group.kind}s`),
      countText(count),
      bytesText(bytes),
      bytesText(pinnedBytes),
    ]);
    setRows(this.#groups, rows);
  }
}
