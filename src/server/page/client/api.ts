import { ApiError, acrossOutages, request, signOut, sleep, untilOutage } from "./connection.ts";
import { button, el, failure } from "./elements.ts";

/** Reads JSON. While the server is down, it waits. @throws ApiError with the server's error message */
export function get<T>(path: string, signal: AbortSignal): Promise<T> {
  return acrossOutages(signal, async signal => (await request(path, { signal })).json() as Promise<T>);
}

/** Sends a change, at most once. @throws ApiError */
export async function change(method: string, path: string): Promise<Response> {
  // A paused server would carry it out at some later time.
  if (untilOutage().aborted) throw new ApiError(0, "Nothing was changed, because the server was down. Try again.");
  return await request(path, { method }).catch((error: ApiError) => {
    throw error.status === 0 ? new ApiError(0, "The server did not confirm the change. Refresh to check it.") : error;
  });
}

export function storePath(store: string, rest: string, query: Record<string, string> = {}): string {
  const text = new URLSearchParams(query).toString();
  return `v1/stores/${encodeURIComponent(store)}/${rest}${text === "" ? "" : `?${text}`}`;
}

/**
 * Calls `work` repeatedly until the signal aborts, except while the page is hidden. Pauses for at least `pauseMs`, and
 * longer when responses are slow, as they are for stores with many objects.
 */
async function repeat(pauseMs: number, signal: AbortSignal, work: () => Promise<void>): Promise<void> {
  let before = 0;
  while (!signal.aborted) {
    const since = performance.now();
    const outage = untilOutage();
    if (!document.hidden) await work();
    const took = outage.aborted ? 0 : performance.now() - since;
    // Back off only after two slow responses in a row, because the first one may just be delayed by the page load.
    const pause = Math.max(pauseMs, Math.min(took, before) * 10);
    before = took;
    await sleep(pause);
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
  if (error instanceof ApiError && error.status === 403) status.append(button("Use another token", signOut));
}
