import { get, poll } from "./api.ts";
import type { Cluster, ClusterNode } from "./data.ts";
import { el, escapeBidi, facts, failure, setRows, table } from "./elements.ts";
import { bytesText, clockText, plural } from "./units.ts";
import type { View } from "./view.ts";

const POLL_MS = 2000;
const TRAFFIC = ["References to this node", "Sent", "Received"];
const COLUMNS = ["Node", "Address", "State", "Workers", "Resources", "Memory in use", ...TRAFFIC];

const usage = (of: ClusterNode["workers"]) => (of === undefined ? "–" : `${of.used ?? "?"} of ${of.total}`);
const nameOf = ({ name, isSelf }: ClusterNode) => (isSelf ? `${name} (this node)` : name);

function summary({ isDirectoryAvailable, fetches, nodes, deadNodes }: Cluster): HTMLElement {
  const { waiting, running, bytesRunning, fetched, fetchedBytes, failed } = fetches;
  return facts({
    Nodes: deadNodes.length === 0 ? String(nodes.length) : `${nodes.length} live, ${deadNodes.length} dead`,
    Directory: isDirectoryAvailable ? "available" : "unreachable: name lookups and new nodes are blocked",
    "In transit": `${plural(running, "object")}, ${bytesText(bytesRunning)}; ${waiting} waiting`,
    Fetched: `${plural(fetched, "object")}, ${bytesText(fetchedBytes)}; ${failed} failed`,
  });
}

/** Converts byte counters to rates since the previous call. */
class TransferRates {
  #before = new Map<string, number>();
  #time = 0;

  rows(nodes: readonly ClusterNode[]): string[][] {
    const time = performance.now();
    const seconds = (time - this.#time) / 1000;
    const now = new Map<string, number>();
    const rate = (key: string, bytes: number) => {
      now.set(key, bytes);
      const before = this.#before.get(key) ?? bytes;
      return `${bytesText(Math.round(Math.max(0, bytes - before) / seconds))}/s, ${bytesText(bytes)} total`;
    };
    const rows = nodes.map(node => {
      const { id, address, state, used, capacity, isSelf, references, sentBytes, receivedBytes } = node;
      const resources = Object.entries(node.resources ?? {}).map(([name, of]) => `${name} ${usage(of)}`);
      return [
        nameOf(node),
        address,
        state,
        usage(node.workers),
        resources.join(", ") || "–",
        `${bytesText(used)} of ${bytesText(capacity)}`,
        ...(isSelf
          ? ["–", "–", "–"]
          : [plural(references, "object"), rate(`to ${id}`, sentBytes), rate(`from ${id}`, receivedBytes)]),
      ];
    });
    this.#before = now;
    this.#time = time;
    return rows;
  }
}

/** Lists the nodes that hold a copy of an object. */
export function holdersOf(ref: string, signal: AbortSignal): HTMLElement {
  const list = el("div", {}, "Loading…");
  get<ClusterNode[]>(`v1/cluster/objects?ref=${encodeURIComponent(ref)}`, signal).then(
    nodes =>
      list.replaceChildren(
        nodes.length === 0 ? "No live node holds this object." : escapeBidi(nodes.map(nameOf).join(", ")),
      ),
    error => list.replaceChildren(failure(error)),
  );
  return list;
}

/** Resolves a published name to its ref. A ref is returned unchanged. */
async function refOf(text: string, signal: AbortSignal): Promise<string> {
  if (/^\s*plasmid:[0-9a-f]{32}@\S+\s*$/.test(text)) return text.trim();
  return (await get<{ ref: string }>(`v1/cluster/names?name=${encodeURIComponent(text)}`, signal)).ref;
}

function finder(signal: AbortSignal): HTMLElement {
  const input = el("input", { id: "wanted", required: "", autocomplete: "off", spellcheck: "false" });
  const found = el("div", { role: "status" });
  const form = el(
    "form",
    { class: "fields" },
    el("label", { for: "wanted" }, "Ref or published name"),
    input,
    el("button", { type: "submit" }, "Find nodes"),
  );
  form.addEventListener("submit", event => {
    event.preventDefault();
    refOf(input.value, signal).then(
      ref => found.replaceChildren(holdersOf(ref, signal)),
      error => found.replaceChildren(failure(error)),
    );
  });
  return el("section", {}, el("h2", {}, "Locate an object"), form, found);
}

export const cluster: View = {
  id: "cluster",
  title: "Cluster",
  draw({ container, signal }) {
    const top = el("div", {}, el("p", {}, "Loading…"));
    const list = table("Nodes", COLUMNS, [], "nodes");
    const rates = new TransferRates();
    container.append(top, el("h2", {}, "Nodes"), list, finder(signal));
    poll(POLL_MS, signal, top, async () => {
      const found = await get<Cluster>("v1/cluster", signal);
      const dead = found.deadNodes.map(({ name, address, diedAt }) => {
        const state = el("span", { class: "state failed" }, `died at ${clockText(new Date(diedAt))}`);
        return [name, address, state, ...COLUMNS.slice(3).map(() => "–")];
      });
      setRows(list, [...rates.rows(found.nodes), ...dead]);
      top.replaceChildren(summary(found));
    });
  },
};
