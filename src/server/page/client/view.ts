export interface ViewContext {
  store: string;
  /** Identifies the run of the server. */
  run: string;
  query: URLSearchParams;
  /** Leaves the document when `signal` aborts, so that late results change nothing. */
  container: HTMLElement;
  /** Whether the store belongs to a cluster. */
  isNode: boolean;
  /** Aborted when the user navigates away or signs out, and when the server restarts. */
  signal: AbortSignal;
}

/** A screen of the page, at `#/STORE/id?query`. */
export interface View {
  id: string;
  title: string;
  /** For a view that has no link in the navigation, the ID of the one that leads to it. */
  parent?: string;
  draw(context: ViewContext): void | Promise<void>;
}

export function addressOf(store: string, view: string, query: Record<string, string> = {}): string {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== "")).toString();
  return `#/${encodeURIComponent(store)}/${view}${text === "" ? "" : `?${text}`}`;
}
