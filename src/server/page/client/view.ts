import type { Sampler } from "./sampler.ts";

export interface ViewContext {
  store: string;
  query: URLSearchParams;
  container: HTMLElement;
  sampler: Sampler;
  /** Whether the store belongs to a cluster. */
  isNode: boolean;
  /** Aborted when the user navigates away. */
  signal: AbortSignal;
}

/** A screen of the page, at `#/STORE/id?query`. */
export interface View {
  id: string;
  title: string;
  draw(context: ViewContext): void | Promise<void>;
}

export function addressOf(store: string, view: string, query: Record<string, string> = {}): string {
  const text = new URLSearchParams(Object.entries(query).filter(([, value]) => value !== "")).toString();
  return `#/${encodeURIComponent(store)}/${view}${text === "" ? "" : `?${text}`}`;
}
