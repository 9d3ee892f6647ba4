import { once } from "node:events";
import { startInterval } from "../../base/clock.ts";
import type { ServerCall } from "../context.ts";
import { EVENT_HEARTBEAT_MS } from "../timeouts.ts";
import { requestSignal } from "./call.ts";

/** Streams a store's events until the client disconnects. A slow client gets a `gap` instead of unbounded buffering. */
export async function sendEvents(call: ServerCall): Promise<void> {
  const { context, path, request, response } = call;
  const store = context.stores.get(path.store!);
  // `stats()` throws if the store was destroyed. Check that now, because no error can be sent after the headers.
  store.stats();
  const last = /^\d+$/.exec(String(request.headers["last-event-id"]))?.[0];
  const signal = requestSignal(call);
  response.writeHead(200, {
    "content-type": "text/event-stream",
    "cache-control": "no-store",
    // Stops nginx from holding events back until its buffer is full.
    "x-accel-buffering": "no",
  });
  if (request.method === "HEAD") {
    response.end();
    return;
  }
  response.write(": events\n\n");
  const heartbeat = startInterval(() => response.write(": still here\n\n"), EVENT_HEARTBEAT_MS);
  try {
    for await (const { id, event } of context.feeds.read(store, last, signal)) {
      const text = `id: ${id}\nevent: ${event.kind}\ndata: ${JSON.stringify(event)}\n\n`;
      if (!response.write(text)) await drained(call, signal);
    }
  } finally {
    heartbeat.cancel();
    response.end();
  }
}

/** Waits for the response to drain. Disconnects a stalled client, because its event subscription slows down puts. */
async function drained({ context, response }: ServerCall, signal: AbortSignal): Promise<void> {
  const unwatch = context.stalls.watch(
    () => 0,
    () => response.destroy(),
  );
  // If the signal aborts, the caller's loop ends too, so the error can be ignored.
  await once(response, "drain", { signal }).catch(() => {});
  unwatch();
}
