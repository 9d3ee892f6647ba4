import type { ChannelSummary } from "../../preview/types.ts";
import { change, follow, get, showRefusal, storePath } from "./api.ts";
import type { ChannelDetails, ChannelMessage } from "./data.ts";
import { button, caption, choice, confirmed, el, failure, fields, labelled, table } from "./elements.ts";
import { bytesText, countText, plural, spanText } from "./units.ts";
import { channelFacts, MAX_SUMMARY_LENGTH, valueElements } from "./value.ts";
import { addressOf, type View, type ViewContext } from "./view.ts";

const PAGE = 20;
const STATES = { "": "all", ready: "ready", running: "running", delayed: "delayed" };

const KINDS: Record<string, string> = { table: "table", "on-disk": "on disk", "too-large": "too large to show" };

const linkTo = (store: string, name: string) => el("a", { href: addressOf(store, "channel", { name }) }, name);
const lengthOf = ({ ready, delayed, running }: ChannelSummary) => ready + delayed + running;

function rowOf(store: string, info: ChannelSummary): (Node | string)[] {
  const { name, ready, delayed, running, dropped, receivers, oldestMs, deadLetters } = info;
  const title = el("span", {}, linkTo(store, name));
  const notes = [info.mode === "fanout" && "fanout", lengthOf(info) >= info.capacity && "full", info.ended && "ended"];
  if (deadLetters > 0) title.append(" ", el("span", { class: "failure" }, plural(deadLetters, "dead letter")));
  if (notes.some(Boolean)) title.append(" ", el("small", {}, notes.filter(Boolean).join(", ")));
  const oldest = oldestMs === undefined ? "–" : spanText(oldestMs);
  return [title, ...[ready, delayed, running, dropped, receivers].map(countText), oldest];
}

export const channels: View = {
  id: "channels",
  title: "Channels",
  draw({ store, container, signal }) {
    const list = el("div", { class: "figures" }, el("p", {}, "Loading…"));
    const about = "Running messages are leased to a receiver. Oldest is the age of the message at the front.";
    container.append(caption(about), list);
    follow<{ channels: ChannelSummary[] }>(list, storePath(store, "channels"), signal, ({ channels }) => {
      if (channels.length === 0)
        return [el("p", {}, "There are no channels. A program creates one with ", el("code", {}, "Channel.open"), ".")];
      const columns = ["Channel", "Ready", "Delayed", "Running", "Dropped", "Receivers", "Oldest"];
      const rows = channels.map(info => rowOf(store, info));
      return [table("Channels", columns, rows)];
    });
  },
};

function valueCell(store: string, { value }: ChannelMessage): HTMLElement {
  const elements = valueElements(store, value, 0);
  const collapsed = (title: string) => el("details", {}, el("summary", {}, title), ...elements);
  if (value.kind !== "tree")
    return collapsed(value.kind === "array" ? value.type : (KINDS[value.kind] ?? "cannot be shown"));
  const { text = "", parts } = value.root;
  const isLongText = parts === undefined && text.length > MAX_SUMMARY_LENGTH;
  return isLongText ? collapsed(`${text.slice(0, MAX_SUMMARY_LENGTH)}…`) : elements[0]!;
}

function failureCells(store: string, { failure }: ChannelMessage): (Node | string)[] {
  if (failure === undefined) return ["–", "–"];
  const { source, attempts, error, stack, at } = failure;
  const title = el("span", { class: "failure" }, error ?? "No error was recorded.");
  const time = at === undefined ? [] : [caption(new Date(at).toLocaleString("en-GB"))];
  const trace = stack === undefined ? [] : [el("pre", { class: "output" }, stack)];
  return [
    el("span", {}, linkTo(store, source), `, ${plural(attempts, "attempt")}`),
    time.length + trace.length === 0 ? title : el("details", {}, el("summary", {}, title), ...time, ...trace),
  ];
}

function messageTable(store: string, messages: readonly ChannelMessage[]): HTMLElement {
  const hasFailures = messages.some(({ failure }) => failure !== undefined);
  const rows = messages.map(message => [
    message.state === "delayed" ? `due in ${spanText(message.delayMs)}` : message.state,
    spanText(message.ageMs),
    bytesText(message.bytes),
    // A dead letter's own attempts start again at 0, so show those in its source.
    ...(hasFailures ? failureCells(store, message) : [countText(message.attempts)]),
    valueCell(store, message),
  ]);
  const columns = ["State", "Age", "Size", ...(hasFailures ? ["Failed in", "Last error"] : ["Attempts"]), "Value"];
  return table("Messages", columns, rows, "messages");
}

/** A channel's messages. They load only on request, so that they don't move while the user reads them. */
class MessageList {
  readonly #context: ViewContext;
  readonly #name: string;
  readonly #state = choice(STATES, "", () => void this.load(0));
  readonly #summary = el("div", {}, el("p", {}, "Loading…"));
  readonly #actions = fields();
  readonly #status = el("div", { role: "status" });
  readonly #paging = el("p", { class: "caption" });
  readonly #previous = button("Previous", () => void this.load(this.#offset - PAGE));
  readonly #next = button("Next", () => void this.load(this.#offset + PAGE));
  readonly #requeue = button("Requeue…", () => void this.#confirmRequeue());
  readonly #restore = button("Load from disk", () => void this.load(this.#offset, true));
  readonly #list = el("div");
  #offset = 0;
  #loads = 0;

  constructor(context: ViewContext, name: string) {
    this.#context = context;
    this.#name = name;
    this.#requeue.hidden = this.#restore.hidden = true;
    const purge = button("Purge…", () => void this.#confirmPurge(), { class: "danger" });
    this.#actions.append(
      button("Refresh", () => void this.load(this.#offset)),
      this.#restore,
      this.#requeue,
      purge,
    );
    const controls = fields(labelled("State", this.#state), this.#previous, this.#next, this.#paging);
    context.container.append(
      el("h2", { class: "name" }, name),
      this.#summary,
      this.#actions,
      this.#status,
      el("h2", {}, "Messages"),
      controls,
      this.#list,
    );
  }

  async load(offset: number, restore = false): Promise<void> {
    const { store, signal } = this.#context;
    const state = this.#state.value as keyof typeof STATES;
    const query = {
      limit: String(PAGE),
      offset: String(offset),
      ...(state !== "" && { state }),
      ...(restore && { restore: "true" }),
    };
    const load = ++this.#loads;
    try {
      const { channel, messages } = await get<ChannelDetails>(this.#path("", query), signal);
      if (load !== this.#loads) return;
      // The channel has become shorter than the page's position.
      if (messages.length === 0 && offset > 0) return await this.load(0);
      const total = Math.max(offset + messages.length, state === "" ? lengthOf(channel) : channel[state]);
      this.#offset = offset;
      this.#summary.replaceChildren(channelFacts(channel));
      this.#requeue.hidden = channel.deadLetters === 0;
      this.#restore.hidden = !messages.some(({ value }) => value.kind === "on-disk");
      this.#previous.disabled = offset === 0;
      this.#next.disabled = offset + PAGE >= total;
      this.#paging.textContent =
        messages.length === 0
          ? "No messages"
          : `${countText(offset + 1)} to ${countText(offset + messages.length)} of ${countText(total)}`;
      this.#list.replaceChildren(messages.length === 0 ? "" : messageTable(store, messages));
    } catch (error) {
      this.#summary.replaceChildren(failure(error));
    }
  }

  async #confirmRequeue(): Promise<void> {
    const about = "Each goes back to the channel that it came from, and is tried again.";
    if (!(await confirmed(this.#context, `Requeue the dead letters in ${this.#name}?`, about, "Requeue"))) return;
    await this.#post<{ requeued: number; left: number }>("/requeue", ({ requeued, left }) => {
      const rest =
        left === 0 ? "" : ` ${countText(left)} stayed, because their source is full, has ended or is unknown.`;
      return `Requeued ${plural(requeued, "message")}.${rest}`;
    });
  }

  async #confirmPurge(): Promise<void> {
    const about = "All its ready and delayed messages will be deleted permanently. Running ones stay.";
    if (!(await confirmed(this.#context, `Purge ${this.#name}?`, about, "Purge"))) return;
    await this.#post<{ purged: number }>("/purge", ({ purged }) => `Purged ${plural(purged, "message")}.`);
  }

  async #post<R>(action: string, describe: (result: R) => string): Promise<void> {
    try {
      const response = await change("POST", this.#path(action));
      this.#status.replaceChildren(el("p", {}, describe((await response.json()) as R)));
      await this.load(0);
    } catch (error) {
      showRefusal(this.#status, error);
    }
  }

  #path(action: string, query?: Record<string, string>): string {
    return storePath(this.#context.store, `channels/${encodeURIComponent(this.#name)}${action}`, query);
  }
}

export const channel: View = {
  id: "channel",
  title: "Channel",
  parent: "channels",
  draw: context => new MessageList(context, context.query.get("name") ?? "").load(0),
};
