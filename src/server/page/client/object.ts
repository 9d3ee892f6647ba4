import type { Preview } from "../../preview/types.ts";
import { change, get, showRefusal, storePath } from "./api.ts";
import { holdersOf } from "./cluster.ts";
import { ApiError, untilOutage } from "./connection.ts";
import type { ObjectDetails, Process, Related } from "./data.ts";
import { button, confirmed, el, facts, failure, fields, labelled, onTyped, searchFields, table } from "./elements.ts";
import { reasonsOf, titleOf } from "./objects.ts";
import { bytesText, countText, processText } from "./units.ts";
import { valueElements } from "./value.ts";
import { addressOf, type View, type ViewContext } from "./view.ts";

const MAX_LINKS = 50;
const MAX_NAMED_CONTAINERS = 10;
const HOLD_LABELS: Record<string, string> = { lease: "view", handle: "ref", containment: "contained" };

export const object: View = {
  id: "object",
  title: "Object",
  parent: "objects",
  draw(context) {
    context.container.append(el("p", {}, "Loading…"));
    return show(context, false);
  },
};

async function show(context: ViewContext, restore: boolean): Promise<void> {
  const { container, store, query, isNode, signal } = context;
  const name = query.get("name") ?? "";
  const previewOf = (query: Record<string, string>) =>
    get<ObjectDetails>(storePath(store, "preview", { ...query, ...(restore && { restore: "true" }) }), signal);
  const [details, { processes }, { spillDirectories }] = await Promise.all([
    previewOf({ name }),
    get<{ processes: Process[] }>(storePath(store, "processes"), signal),
    get<{ spillDirectories: number }>(storePath(store, "stats"), signal),
  ]);
  const { object, holders, contains, containedIn, value } = details;
  const commands = new Map(processes.map(each => [processText(each), each.command ?? "unknown"]));
  const creator = processText({ pid: object.creator, pidNamespace: object.creatorNamespace });
  const more = button(
    "Load from disk",
    () => void show(context, true).catch(error => container.append(failure(error))),
  );
  container.replaceChildren(
    el("h2", { class: "name" }, titleOf(object)),
    facts({
      ...(object.entry?.namespaces.length && { Namespace: object.entry.namespaces.join(" › ") }),
      Size:
        object.bytes < 1024 ? bytesText(object.bytes) : `${bytesText(object.bytes)} (${countText(object.bytes)} bytes)`,
      ...(object.partBytes !== undefined && { "Shared parts": bytesText(object.partBytes) }),
      State: object.state,
      "Held by": reasonsOf(object),
      Created: `${new Date(object.createdAt).toLocaleString("en-GB")}${object.creator === 0 ? "" : ` by process ${creator}`}`,
      ...(object.site !== undefined && { "Call site": el("code", {}, object.site) }),
      Ref: el("code", {}, object.ref),
    }),
    actions(context, details, spillDirectories > 0),
    el("h2", {}, object.entry?.isError ? "Cached error" : "Value"),
    // Use the ref, so that an entry is of the version that the page describes.
    ...valueSection(context, value, entry => previewOf({ name: object.ref, entry })),
    ...(value.kind === "on-disk" || (object.state === "spilled" && !restore) ? [more] : []),
    el("h2", {}, "Holders"),
    holders.length === 0
      ? el("p", {}, "None. The store can evict this object when it needs space.")
      : table(
          "Holders",
          ["Process", "Kind", "Count", "Command"],
          holders.map(({ kind, count, ...holder }) => [
            holder.pid === 0 ? "–" : processText(holder),
            HOLD_LABELS[kind] ?? kind,
            countText(count),
            holder.pid === 0 ? "" : (commands.get(processText(holder)) ?? "exited"),
          ]),
        ),
    ...(object.site === undefined && object.structure === undefined ? [withoutSite()] : []),
    ...(isNode ? [el("h2", {}, "Nodes with a copy"), holdersOf(object.ref, signal)] : []),
    ...related(store, "Contained objects", contains, object.references),
    ...related(store, "Containing objects", containedIn, object.contained),
  );
}

/** Shows the value in a box of limited height, below a field that looks up one of its entries. */
function valueSection(
  { store, query }: ViewContext,
  whole: Preview,
  getEntry: (key: string) => Promise<ObjectDetails>,
): HTMLElement[] {
  const box = el("div", { class: "value", tabindex: "0", role: "region", "aria-label": "Value" });
  box.append(...valueElements(store, whole));
  if (whole.kind !== "tree" || !whole.hasKeys) return [box];
  const field = el("input", { type: "search", value: query.get("key") ?? "", autocomplete: "off" });
  const entryOf = async (key: string) => {
    try {
      return valueElements(store, (await getEntry(key)).value);
    } catch (error) {
      const isGone =
        error instanceof ApiError && error.code !== "ERR_PLASMID_NO_KEY" && [404, 410].includes(error.status);
      return [failure(isGone ? "This version is gone. Refresh to look in the current one." : error)];
    }
  };
  const lookUp = async () => {
    const key = field.value;
    query.set("key", key);
    history.replaceState(null, "", addressOf(store, "object", Object.fromEntries(query)));
    const elements = key === "" ? valueElements(store, whole) : await entryOf(key);
    if (key === field.value) box.replaceChildren(...elements);
  };
  onTyped(field, () => void lookUp());
  if (field.value !== "") void lookUp();
  const hint = el("span", { class: "caption" }, 'A whole key, such as sku-17, 17 or ["DE",17], or the index in a list');
  return [searchFields(labelled("Look up a key", field), hint), box];
}

function withoutSite(): HTMLElement {
  const text =
    "The call site is unknown. It is available while the process that created the object has the store open with ";
  return el("p", {}, text, el("code", {}, "callSites: true"), ".");
}

/** Renders links to related objects. `count` is their total number; `objects` may hold only some of them. */
function related(store: string, title: string, objects: readonly Related[], count: number): HTMLElement[] {
  if (objects.length === 0) return [];
  const listed = objects.slice(0, MAX_LINKS);
  const items = listed.map(each =>
    el("li", {}, el("a", { href: addressOf(store, "object", { name: each.ref }) }, titleOf(each))),
  );
  if (count > listed.length) items.push(el("li", {}, `${countText(count - listed.length)} more`));
  return [el("h2", {}, title), el("ul", { class: "refs" }, ...items)];
}

function evictionText(row: ObjectDetails["object"], canSpill: boolean): string {
  const parts = (text: string) => (row.partBytes === undefined ? "" : ` Its parts go too, unless ${text}.`);
  if (reasonsOf(row) === "nothing")
    return `The object is unreferenced, so it will be removed from the store permanently.${parts("something else holds them")}`;
  if (row.leases > 0) return "A process has views of the object, so it stays in memory until they are released.";
  if (row.isCopy) return "The object is a copy, which will be dropped. The next read fetches it from another node.";
  if (!canSpill) return "The store has no spill directory, so it refuses to evict an object that is still held.";
  return `The object will be spilled to disk.${parts("a process has views of them")} The next read waits until it is restored. It stays there only while something holds it.`;
}

function freeText({ object, containedIn }: ObjectDetails): string {
  const about = "The object will be removed permanently. Existing views remain valid.";
  if (containedIn.length === 0) return about;
  const named = containedIn.toSorted((a, b) => Number(b.name !== undefined) - Number(a.name !== undefined));
  const titles = named.slice(0, MAX_NAMED_CONTAINERS).map(titleOf);
  if (object.contained > titles.length) titles.push(`${countText(object.contained - titles.length)} more`);
  return `${about} This breaks what contains it: ${titles.join(", ")}.`;
}

function actions(context: ViewContext, details: ObjectDetails, canSpill: boolean): HTMLElement {
  const { object: row } = details;
  const { store, container } = context;
  const status = el("div", { role: "status" });
  const run = async (question: string, about: string, action: string, method: string, rest: string, query = {}) => {
    if (!(await confirmed(context, question, about, action))) return false;
    try {
      // Use the ref, since the name may have been rebound to another object.
      await change(method, storePath(store, rest, { name: row.ref, ...query }));
      return true;
    } catch (error) {
      showRefusal(status, error);
      return false;
    }
  };
  const unpin = async () => {
    const about =
      row.name === undefined
        ? "Without a pin, the object may be removed as soon as nothing else holds it."
        : "Without a pin, the store may evict the object when it needs the space.";
    if (!(await run(`Unpin ${titleOf(row)}?`, about, "Unpin", "POST", "objects/unpin"))) return;
    await show(context, false).catch(error => {
      if (error instanceof ApiError && [404, 410].includes(error.status)) showRemoved("was unpinned and removed");
      else status.replaceChildren(failure(error));
    });
  };
  const evict = async () => {
    const isHeld = reasonsOf(row) !== "nothing";
    const about = evictionText(row, canSpill);
    const expect = isHeld ? "spill" : "remove";
    if (!(await run(`Evict ${titleOf(row)}?`, about, "Evict", "POST", "objects/evict", { expect }))) return;
    if (isHeld) refresh();
    else showRemoved("was evicted");
  };
  const showRemoved = (state: string) => {
    const back = el("a", { href: addressOf(store, "objects") }, "Back to objects");
    container.replaceChildren(el("p", { role: "status" }, `${titleOf(row)} ${state}. `, back));
  };
  const free = async () => {
    // It may have got containers since the page was drawn.
    const path = storePath(store, "preview", { name: row.ref });
    const about = freeText(untilOutage().aborted ? details : await get(path, context.signal));
    if (await run(`Free ${titleOf(row)}?`, about, "Free", "DELETE", "objects")) showRemoved("was freed");
  };
  const refresh = () => void show(context, false).catch(error => status.replaceChildren(failure(error)));
  const buttons = fields(
    button("Refresh", refresh),
    ...(row.pins > 0 ? [button("Unpin…", () => void unpin())] : []),
    ...(row.state === "sealed" || (row.state === "spilled" && row.hasPartsInMemory)
      ? [button("Evict…", () => void evict())]
      : []),
    button("Free…", () => void free().catch(error => status.replaceChildren(failure(error))), { class: "danger" }),
  );
  return el("div", {}, buttons, status);
}
