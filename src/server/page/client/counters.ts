import { follow, storePath } from "./api.ts";
import type { CounterRow } from "./data.ts";
import { el, labelled, onTyped, searchFields, table } from "./elements.ts";
import { countText } from "./units.ts";
import { addressOf, type View } from "./view.ts";

const LIMIT = 100;

export const counters: View = {
  id: "counters",
  title: "Counters",
  draw({ store, query, container, signal }) {
    const search = el("input", { type: "search", value: query.get("prefix") ?? "", autocomplete: "off" });
    const list = el("div", { class: "figures counters" }, el("p", {}, "Loading…"));
    let following = new AbortController();
    const load = () => {
      const prefix = search.value;
      history.replaceState(null, "", addressOf(store, "counters", { prefix }));
      following.abort();
      following = new AbortController();
      const path = storePath(store, "counters", { prefix, sort: "name", limit: String(LIMIT) });
      follow<{ counters: CounterRow[]; cursor: string | null }>(
        list,
        path,
        AbortSignal.any([signal, following.signal]),
        ({ counters, cursor }) => {
          if (counters.length === 0)
            return [el("p", {}, prefix === "" ? "There are no counters." : "No counter matches.")];
          const rows = counters.map(({ name, value, ref }) => [
            el("a", { href: addressOf(store, "object", { name: ref }) }, name),
            countText(BigInt(value)),
          ]);
          const rest = cursor === null ? [] : [el("p", {}, `These are the first ${LIMIT}. Search to see others.`)];
          return [table("Counters", ["Counter", "Value"], rows), ...rest];
        },
      );
    };
    onTyped(search, load);
    container.append(searchFields(labelled("Name begins with", search)), list);
    load();
  },
};
