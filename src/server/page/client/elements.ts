import type { ViewContext } from "./view.ts";

type Child = Node | string;
type Rows = readonly (readonly Child[])[];

/** Spells out bidirectional controls, with which a name could reverse the text beside it. Use it for all shown text. */
export function escapeBidi<T extends Child>(child: T): T | string {
  if (typeof child !== "string") return child;
  return child.replace(/\p{Bidi_Control}/gu, mark => `\\u${mark.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Creates an element. String children become text nodes and are never parsed as HTML. */
export function el<K extends keyof HTMLElementTagNameMap>(
  tag: K,
  attributes: Record<string, string> = {},
  ...children: Child[]
): HTMLElementTagNameMap[K] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes))
    element.setAttribute(name, name === "title" ? escapeBidi(value) : value);
  element.append(...children.map(escapeBidi));
  return element;
}

export function caption(text: string): HTMLElement {
  return el("p", { class: "caption" }, text);
}

/** A row of buttons and form fields. */
export function fields(...children: Child[]): HTMLElement {
  return el("div", { class: "fields" }, ...children);
}

/** Like `fields`, for controls that filter a list. */
export function searchFields(...children: Child[]): HTMLElement {
  return el("div", { class: "fields", role: "search" }, ...children);
}

export function labelled(text: string, control: HTMLElement): HTMLElement {
  return el("label", {}, `${text} `, control);
}

export function button(text: string, onClick: () => void, attributes: Record<string, string> = {}): HTMLButtonElement {
  const element = el("button", { type: "button", ...attributes }, text);
  element.addEventListener("click", onClick);
  return element;
}

/** A drop-down list. `options` maps values to their labels. */
export function choice(options: Record<string, string>, selected: string, onChange: () => void): HTMLSelectElement {
  const select = el("select", {}, ...Object.entries(options).map(([value, text]) => el("option", { value }, text)));
  if (Object.hasOwn(options, selected)) select.value = selected;
  select.addEventListener("change", onChange);
  return select;
}

const TYPING_PAUSE_MS = 250;

/** Calls `listener` when the user pauses after typing, unless the view has closed by then. */
export function onTyped(input: HTMLInputElement, listener: () => void): void {
  let timer = 0;
  input.addEventListener("input", () => {
    clearTimeout(timer);
    timer = setTimeout(() => input.isConnected && listener(), TYPING_PAUSE_MS);
  });
}

export function tableRow(cells: readonly Child[]): HTMLElement {
  return el("tr", {}, ...cells.map(cell => el("td", {}, cell)));
}

/** A table that scrolls when it is too wide. `name` labels it for screen readers. */
export function table(name: string, columns: readonly string[], rows: Rows, className = ""): HTMLElement {
  const head = el("tr", {}, ...columns.map(column => el("th", { scope: "col" }, column)));
  return el(
    "div",
    { class: `scroll ${className}`.trim(), tabindex: "0", role: "region", "aria-label": name },
    el("table", {}, el("thead", {}, head), el("tbody", {}, ...rows.map(tableRow))),
  );
}

export function setRows(element: HTMLElement, rows: Rows): void {
  element.querySelector("tbody")!.replaceChildren(...rows.map(tableRow));
}

/** A description list of labels and values. */
export function facts(entries: Record<string, Child>): HTMLElement {
  const pairs = Object.entries(entries).map(([name, value]) => el("div", {}, el("dt", {}, name), el("dd", {}, value)));
  return el("dl", { class: "facts" }, ...pairs);
}

export function failure(error: unknown): HTMLElement {
  return el("p", { class: "failure", role: "alert" }, error instanceof Error ? error.message : String(error));
}

/** Returns the current value of a theme colour. */
export function color(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}

/** Asks the user to confirm an irreversible action. Escape, Cancel and the end of the view resolve to false. */
export function confirmed(
  { store, signal }: ViewContext,
  question: string,
  about: string,
  action: string,
): Promise<boolean> {
  return new Promise(resolve => {
    const title = el("h2", { id: "question" }, question);
    const dialog = el(
      "dialog",
      { "aria-labelledby": "question" },
      title,
      el("p", {}, "In the store ", el("b", {}, store), ". ", about),
    );
    const cancel = button("Cancel", () => dialog.close("no"), { autofocus: "" });
    const go = button(action, () => dialog.close("yes"), { class: "danger" });
    dialog.append(fields(cancel, go));
    dialog.addEventListener("close", () => {
      dialog.remove();
      resolve(dialog.returnValue === "yes" && !signal.aborted);
    });
    signal.addEventListener("abort", () => dialog.close());
    document.body.append(dialog);
    dialog.showModal();
  });
}
