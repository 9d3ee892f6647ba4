import { button, el, failure } from "./elements.ts";

/** The sessionStorage key of the user's token. It has the path prefix, because servers behind a proxy share an origin. */
const TOKEN = `plasmid-token${location.pathname.slice(0, -1)}`;

/** Event fired when the token is missing or rejected. */
export const SIGNED_OUT = "signed-out";

export class ApiError extends Error {
  constructor(
    readonly status: number,
    message: string,
    readonly code?: string,
  ) {
    super(message);
  }
}

export function useToken(token: string | null): void {
  if (token === null) sessionStorage.removeItem(TOKEN);
  else sessionStorage.setItem(TOKEN, token);
}

/** Sends an API request with the user's token. @throws ApiError with the server's error message */
export async function request(
  path: string,
  init: RequestInit & { headers?: Record<string, string> } = {},
): Promise<Response> {
  const token = sessionStorage.getItem(TOKEN);
  const headers = { ...init.headers, ...(token !== null && { authorization: `Bearer ${token}` }) };
  const response = await fetch(path, { ...init, headers }).catch(error => {
    if (init.signal?.aborted) throw error;
    throw new ApiError(0, "the server is not responding");
  });
  if (response.ok) return response;
  const { error } = (await response.json().catch(() => ({}))) as { error?: { code: string; message: string } };
  if (response.status === 401) dispatchEvent(new Event(SIGNED_OUT));
  throw new ApiError(response.status, error?.message ?? response.statusText, error?.code);
}

export async function get<T>(path: string, signal?: AbortSignal): Promise<T> {
  return (await request(path, { signal: signal ?? null })).json() as Promise<T>;
}

export function storePath(store: string, rest: string, query: Record<string, string> = {}): string {
  const text = new URLSearchParams(query).toString();
  return `v1/stores/${encodeURIComponent(store)}/${rest}${text === "" ? "" : `?${text}`}`;
}

/**
 * Calls `work` repeatedly until the signal aborts, except while the page is hidden. Pauses for at least `pauseMs`, and
 * longer when responses are slow, as they are for stores with many objects.
 */
export async function repeat(pauseMs: number, signal: AbortSignal, work: () => Promise<void>): Promise<void> {
  let before = 0;
  while (!signal.aborted) {
    const since = performance.now();
    if (!document.hidden) await work();
    const took = performance.now() - since;
    // Back off only after two slow responses in a row, because the first one may just be delayed by the page load.
    const pause = Math.max(pauseMs, Math.min(took, before) * 10);
    before = took;
    await new Promise(resolve => setTimeout(resolve, pause));
  }
}

/** Like `repeat`, but if `work` throws, displays the error in the `status` element. */
export function poll(pauseMs: number, signal: AbortSignal, status: HTMLElement, work: () => Promise<void>): void {
  const report = (error: unknown) => void (signal.aborted || status.replaceChildren(failure(error)));
  void repeat(pauseMs, signal, () => work().catch(report));
}

const FOLLOW_MS = 2000;

/** Polls a path, and redraws `element` only when `draw` returns something new, which preserves the focus. */
export function follow<T>(
  element: HTMLElement,
  path: string,
  signal: AbortSignal,
  draw: (body: T) => HTMLElement[],
): void {
  poll(FOLLOW_MS, signal, element, async () => {
    const next = el("div", {}, ...draw(await get<T>(path, signal)));
    if (!next.isEqualNode(element.firstChild)) element.replaceChildren(next);
  });
}

/** Shows why a change failed. If the token only permits reading, offers to enter another. */
export function showRefusal(status: HTMLElement, error: unknown): void {
  status.replaceChildren(failure(error));
  if (!(error instanceof ApiError && error.status === 403)) return;
  const changeToken = () => {
    useToken(null);
    dispatchEvent(new Event(SIGNED_OUT));
  };
  status.append(button("Use another token", changeToken));
}
