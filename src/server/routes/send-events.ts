import { once } from "node:events";
import { startInterval } from "../../base/clock.ts";
import type { ServerContext } from "../context.ts";
import type { Call } from "../http/router.ts";
import { EVENT_HEARTBEAT_MS } from "../timeouts.ts";
import { endOf } from "./call.ts";

/** Sends the events of a store until the client closes. A slow client gets a gap, and never more memory. */
export async function sendEvents(call: Call<ServerContext>): Promise<void> {
  const { context, path, request, response } = call;
  const store = context.stores.get(path.store!);
  // A destroyed store is an error, which cannot follow the headers.
  store.stats();
  const last = /^\d+$/.exec(String(request.headers["last-event-id"]))?.[0];
  const ended = endOf(call);
  response.writeHead(200, { "content-type": "text/event-stream", "cache-control": "no-store" });
  if (request.method === "HEAD") {
    response.end();
    return;
  }
  response.write(": events\n\n");
  const heartbeat = startInterval(() => response.write(": still here\n\n"), EVENT_HEARTBEAT_MS);
  try {
    for await (const { id, event } of context.feeds.read(store, last, ended)) {
      const text = `id: ${id}\nevent: ${event.kind}\ndata: ${JSON.stringify(event)}\n\n`;
      if (!response.write(text)) await drained(call, ended);
    }
  } finally {
    heartbeat.cancel();
    response.end();
  }
}

/** Waits until the client has taken the events. A stalled one is cut off, because small puts take the lock while it listens. */
async function drained({ context, response }: Call<ServerContext>, ended: AbortSignal): Promise<void> {
  const done = context.stalls.watch(
    () => 0,
    () => response.destroy(),
  );
  // The events end with the signal, whatever the reason is.
  await once(response, "drain", { signal: ended }).catch(() => {});
  done();
}
