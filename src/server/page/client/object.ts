import { ApiError, get, request, SIGNED_OUT, storePath, useToken } from "./api.ts";
import { holdersOf } from "./cluster.ts";
import type { ObjectDetails, ObjectRow, Process, Related } from "./data.ts";
import { confirmed } from "./dialog.ts";
import { button, el, facts, failure, table } from "./elements.ts";
import { reasonsOf, titleOf } from "./objects.ts";
import { bytesText, countText } from "./units.ts";
import { valueElements } from "./value.ts";
import { addressOf, type Shown, type View } from "./view.ts";

const KINDS: Record<string, string> = {
  lease: "views of its bytes",
  handle: "refs",
  draft: "builds it",
  pin: "pins",
  containment: "objects that contain it",
};

const MOST_LINKS = 50;

export const object: View = {
  id: "object",
  title: "Object",
  async draw(shown) {
    await show(shown, false);
  },
};

async function show(shown: Shown, restore: boolean): Promise<void> {
  const { place, store, query, isNode, signal } = shown;
  const name = query.get("name") ?? "";
  const path = storePath(store, "preview", { name, ...(restore && { restore: "true" }) });
  const [details, { processes }] = await Promise.all([
    get<ObjectDetails>(path, signal),
    get<{ processes: Process[] }>(storePath(store, "processes"), signal),
  ]);
  const { object, holders, contains, containedIn, value } = details;
  const commands = new Map(processes.map(({ pid, command }) => [pid, command ?? "unknown"]));
  const more = button("Show it", () => void show(shown, true).catch(error => place.append(failure(error))));
  place.replaceChildren(
    el("h2", { class: "name" }, titleOf(object)),
    facts({
      Size:
        object.bytes < 1024 ? bytesText(object.bytes) : `${bytesText(object.bytes)} (${countText(object.bytes)} bytes)`,
      State: object.state,
      "Kept by": reasonsOf(object),
      Made: `${new Date(object.made).toLocaleString("en-GB")}${object.creator === 0 ? "" : ` by process ${object.creator}`}`,
      ...(object.site !== undefined && { "Call site": el("code", {}, object.site) }),
      Ref: el("code", {}, object.ref),
    }),
    actions(shown, object),
    el("h2", {}, "Value"),
    ...valueElements(store, value),
    ...(value.kind === "on-disk" ? [more] : []),
    el("h2", {}, "Who keeps it"),
    holders.length === 0
      ? el("p", {}, "Nobody. The store evicts it when it needs the space.")
      : table(
          "Holders",
          ["Process", "Has", "Count", "Command"],
          holders.map(({ pid, kind, count }) => [
            pid === 0 ? "–" : String(pid),
            KINDS[kind] ?? kind,
            countText(count),
            pid === 0 ? "" : (commands.get(pid) ?? "ended"),
          ]),
        ),
    ...(object.site === undefined && object.structure === undefined ? [withoutSite()] : []),
    ...(isNode ? [el("h2", {}, "Nodes that have it"), holdersOf(object.ref, signal)] : []),
    ...related(store, "Objects in it", contains, object.references),
    ...related(store, "Objects that contain it", containedIn, object.contained),
  );
}

function withoutSite(): HTMLElement {
  const text = "The call site is unknown. It shows while the program that made the object has the store open with ";
  return el("p", {}, text, el("code", {}, "callSites: true"), ".");
}

/** Links to related objects. The server may send fewer than there are. */
function related(store: string, title: string, objects: readonly Related[], count: number): HTMLElement[] {
  if (objects.length === 0) return [];
  const shown = objects.slice(0, MOST_LINKS);
  const items = shown.map(each =>
    el("li", {}, el("a", { href: addressOf(store, "object", { name: each.ref }) }, titleOf(each))),
  );
  if (count > shown.length) items.push(el("li", {}, `${countText(count - shown.length)} more`));
  return [el("h2", {}, title), el("ul", { class: "refs" }, ...items)];
}

function actions(shown: Shown, row: ObjectRow): HTMLElement {
  const { store, place } = shown;
  const status = el("div", { role: "status" });
  const run = async (question: string, about: string, action: string, method: string, rest: string) => {
    if (!(await confirmed(question, about, action))) return false;
    try {
      // The ref names the object that is shown, even if another one has its name by now.
      await request(storePath(store, rest, { name: row.ref }), { method });
      return true;
    } catch (error) {
      status.replaceChildren(failure(error));
      if (error instanceof ApiError && error.status === 403) status.append(button("Use another token", otherToken));
      return false;
    }
  };
  const unpin = async () => {
    const about = "Without a pin, the store may evict the object when it needs the space.";
    if (await run(`Unpin ${titleOf(row)}?`, about, "Unpin", "POST", "objects/unpin")) await show(shown, false);
  };
  const evict = async () => {
    const isKept = reasonsOf(row) !== "nothing";
    const about = isKept
      ? "It moves to disk. The next process that reads it waits until it is back in memory."
      : "Nothing keeps it, so it leaves the store. No process can get it any more.";
    if (!(await run(`Evict ${titleOf(row)}?`, about, "Evict", "POST", "objects/evict"))) return;
    if (isKept) await show(shown, false);
    else gone("has left the store");
  };
  const gone = (state: string) => {
    const back = el("a", { href: addressOf(store, "objects") }, "Back to the objects");
    place.replaceChildren(el("p", { role: "status" }, `${titleOf(row)} ${state}. `, back));
  };
  const free = async () => {
    const about = "No process can get it any more. Views that processes have stay good.";
    if (await run(`Free ${titleOf(row)}?`, about, "Free", "DELETE", "objects")) gone("is free");
  };
  const refresh = () => void show(shown, false).catch(error => status.replaceChildren(failure(error)));
  return el(
    "div",
    {},
    el(
      "div",
      { class: "fields" },
      button("Refresh", refresh),
      ...(row.pins > 0 ? [button("Unpin…", () => void unpin())] : []),
      ...(row.state === "sealed" ? [button("Evict…", () => void evict())] : []),
      button("Free…", () => void free(), { class: "danger" }),
    ),
    status,
  );
}

function otherToken(): void {
  useToken(null);
  dispatchEvent(new Event(SIGNED_OUT));
}
