import { get, storePath } from "./api.ts";
import type { ObjectPage, ObjectRow, Related } from "./data.ts";
import { button, choice, el, labelled, onTyped, searchFields } from "./elements.ts";
import { ageText, bytesText, plural } from "./units.ts";
import { addressOf, type View, type ViewContext } from "./view.ts";
import { WindowTable } from "./window-table.ts";

/** Objects per request. The first page is small so that it loads quickly; later ones are large to save requests. */
const FIRST_PAGE = "500";
const PAGE = "10000";
/** Objects per request when sorting. It is large because each such request makes the server scan all objects. */
const SORTED_PAGE = "5000";
const ORDERS = {
  "": "as stored",
  name: "name",
  bytes: "largest first",
  createdAt: "newest first",
  pins: "most pins first",
};

/** A short summary of what holds an object. */
export function reasonsOf({ pins, contained, leases, handles }: ObjectRow): string {
  const reasons = [
    pins > 0 && plural(pins, "pin"),
    contained > 0 && `contained in ${plural(contained, "object")}`,
    leases > 0 && `views in ${plural(leases, "process", "processes")}`,
    handles > 0 && `refs in ${plural(handles, "process", "processes")}`,
  ].filter(reason => reason !== false);
  return reasons.length === 0 ? "nothing" : reasons.join(", ");
}

/** The name of an object or structure, the key of a cache's entry, or a prefix of its ref. */
export function titleOf({ name, ref, structure, entry }: Partial<Related>): string {
  if (entry !== undefined) return entry.key === null ? "(hashed key)" : entry.key || "(empty key)";
  if (structure !== undefined) return `${structure.kind} ${structure.name}`;
  return name ?? (ref === undefined ? "" : `${ref.slice(0, 16)}…`);
}

function tableOf(
  { store, signal }: ViewContext,
  filter: Record<string, string>,
  sort: string,
  status: HTMLElement,
): HTMLElement {
  const windowTable = new WindowTable<ObjectRow>({
    name: "Objects",
    columns: ["Name", "Size", "Held by", "State", "Age"],
    cells: row => [
      el("a", { href: addressOf(store, "object", { name: row.name ?? row.ref }), title: titleOf(row) }, titleOf(row)),
      row.partOf === undefined ? bytesText(row.bytes + (row.partBytes ?? 0)) : "–",
      row.partOf === undefined ? reasonsOf(row) : `part of ${row.partOf}`,
      row.state,
      ageText(row.createdAt),
    ],
    async load(after) {
      const order: Record<string, string> =
        sort === "" ? { limit: after.cursor === undefined ? FIRST_PAGE : PAGE } : { limit: SORTED_PAGE, sort };
      const page = await get<ObjectPage>(storePath(store, "objects", { ...order, ...filter, ...after }), signal);
      return { rows: page.objects, cursor: page.cursor };
    },
    describe: count => plural(count, "object"),
    status,
    signal,
  });
  return windowTable.element;
}

export const objects: View = {
  id: "objects",
  title: "Objects",
  draw(context) {
    const { container, query, store } = context;
    const search = el("input", { type: "search", id: "prefix", value: query.get("prefix") ?? "", autocomplete: "off" });
    const status = el("p", { class: "caption", role: "status" }, "Loading…");
    const list = el("div");
    const load = () => {
      // replaceState doesn't redraw the view, so the search field keeps the focus.
      const [prefix, sort] = [search.value, order.value];
      history.replaceState(
        null,
        "",
        addressOf(store, "objects", { prefix, sort, internal: internal.checked ? "true" : "" }),
      );
      list.replaceChildren(tableOf(context, { search: prefix, internal: String(internal.checked) }, sort, status));
    };
    const order = choice(ORDERS, query.get("sort") ?? "", load);
    const internal = el("input", { type: "checkbox" });
    internal.checked = query.get("internal") === "true";
    internal.addEventListener("change", load);
    onTyped(search, load);
    const controls = searchFields(
      labelled("Name begins with, or ref", search),
      labelled("Order", order),
      labelled("Show internal objects", internal),
      button("Refresh", load),
    );
    container.append(controls, status, list);
    load();
  },
};
