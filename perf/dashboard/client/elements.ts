type Child = Node | string;

/** Creates an element with attributes and children. */
export function el(tag: string, attributes: Record<string, string> = {}, ...children: Child[]): HTMLElement {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  element.append(...children);
  return element;
}

/** Renders a view's heading: its metric, which direction is better, and where and when it was measured. */
export function heading(
  title: string,
  metric: string,
  better: string,
  where: string,
  at: string | undefined,
): HTMLElement[] {
  const when = at === undefined ? "" : ` ${timeText(at)}.`;
  return [el("h2", {}, title), el("p", { class: "caption" }, `${metric}; ${better}. ${where}.${when}`)];
}

/** Formats an ISO 8601 timestamp to the minute. */
export function timeText(at: string): string {
  return `${new Date(at).toISOString().slice(0, 16).replace("T", " ")} UTC`;
}

/** The placeholder for a chart without data. */
export function emptyState(title: string, command: string): HTMLElement[] {
  return [el("h2", {}, title), el("p", { class: "empty" }, "Not measured yet: ", el("code", {}, command), ".")];
}

/** Renders a link in a row of choices. */
export function chip(href: string, text: string, isCurrent: boolean): HTMLElement {
  return el("a", { href, "aria-current": String(isCurrent) }, text);
}

/** Renders a colour legend. */
export function legend(entries: Record<string, string>): HTMLElement {
  const parts = Object.entries(entries).map(([what, color]) => {
    const swatch = el("i", { style: `background: var(--${color})` });
    return el("span", {}, swatch, what);
  });
  return el("div", { class: "legend" }, ...parts);
}

/** Returns the current value of a theme colour. */
export function color(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
}
