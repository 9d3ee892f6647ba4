import { storePath } from "./api.ts";
import { acrossOutages, request, sleep } from "./connection.ts";
import type { StoreEvent } from "./data.ts";
import { button, el, failure, fields, labelled, table, tableRow } from "./elements.ts";
import { titleOf } from "./objects.ts";
import { bytesText, clockText, countText, processText } from "./units.ts";
import { addressOf, type View } from "./view.ts";

const MAX_ROWS = 200;
/** Events are drawn in batches, since faster updates would be unreadable. */
const DRAW_MS = 500;
const RETRY_MS = 2000;

function cellsOf(store: string, event: StoreEvent): (Node | string)[] {
  const { kind, time, name, structure, ref, bytes, pid, pidNamespace, missed } = event;
  const what =
    missed !== undefined
      ? `${countText(missed)} events missed`
      : ref === undefined
        ? "–"
        : el("a", { href: addressOf(store, "object", { name: ref }) }, titleOf({ ref, name, structure }));
  return [
    time === undefined ? "" : clockText(new Date(time)),
    kind,
    what,
    bytes === undefined || missed !== undefined ? "" : bytesText(bytes),
    pid === undefined ? "" : processText({ pid, pidNamespace }),
  ];
}

export const events: View = {
  id: "events",
  title: "Events",
  draw({ store, container, signal }) {
    const list = table("Events, newest first", ["Time", "Event", "Object", "Size", "Process"], [], "events");
    const body = list.querySelector("tbody")!;
    const status = el("p", { class: "caption", role: "status" }, "Waiting for events.");
    const internal = el("input", { type: "checkbox" });
    let fresh: StoreEvent[] = [];
    let last: string | undefined;
    let reading: AbortController | undefined;
    const showStatus = () => {
      status.textContent =
        body.childElementCount === 0 ? "Waiting for events." : `The last ${MAX_ROWS} events, newest first.`;
    };
    const stream = async (signal: AbortSignal) => {
      // EventSource cannot send a token.
      const headers: Record<string, string> = last === undefined ? {} : { "last-event-id": last };
      const response = await request(storePath(store, "events"), { headers, signal });
      showStatus();
      for await (const { id, data } of readEvents(response)) {
        const event: StoreEvent = JSON.parse(data);
        last = id;
        if (internal.checked || !event.isInternal) fresh.push(event);
        if (fresh.length > MAX_ROWS * 2) fresh = fresh.slice(-MAX_ROWS);
      }
    };
    const read = async () => {
      reading = new AbortController();
      const ended = AbortSignal.any([reading.signal, signal]);
      while (!ended.aborted) {
        await acrossOutages(ended, stream).catch(error => ended.aborted || status.replaceChildren(failure(error)));
        await sleep(RETRY_MS);
      }
    };
    const timer = setInterval(() => {
      if (fresh.length === 0) return;
      for (const event of fresh.slice(-MAX_ROWS)) body.prepend(tableRow(cellsOf(store, event)));
      fresh = [];
      while (body.childElementCount > MAX_ROWS) body.lastElementChild!.remove();
      if (reading !== undefined) showStatus();
    }, DRAW_MS);
    signal.addEventListener("abort", () => clearInterval(timer));
    const pause = button("Pause", () => {
      if (reading === undefined) {
        void read();
        pause.textContent = "Pause";
        showStatus();
      } else {
        reading.abort();
        reading = undefined;
        pause.textContent = "Resume";
        status.textContent = "Paused. The server buffers new events for a short time.";
      }
    });
    container.append(fields(pause, labelled("Show internal objects", internal)), status, list);
    void read();
  },
};

/** Parses server-sent events. */
async function* readEvents({ body }: Response): AsyncGenerator<{ id: string; data: string }, void> {
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return;
    const blocks = (rest + value).split("\n\n");
    rest = blocks.pop()!;
    for (const block of blocks) {
      const values = new Map(
        block.split("\n").map(line => [line.split(": ", 1)[0]!, line.slice(line.indexOf(": ") + 2)]),
      );
      const data = values.get("data");
      if (data !== undefined) yield { id: values.get("id") ?? "", data };
    }
  }
}
