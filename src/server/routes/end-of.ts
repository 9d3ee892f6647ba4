import type { ServerContext } from "../context.ts";
import type { Call } from "../http/router.ts";

/** Aborts when the client has gone. */
export function goneOf({ response }: Call<ServerContext>): AbortSignal {
  if (response.destroyed) return AbortSignal.abort();
  const gone = new AbortController();
  response.once("close", () => gone.abort());
  return gone.signal;
}

/** Aborts when the client has gone, or the server stops: nobody needs the response any more, or nothing may delay it. */
export function endOf(call: Call<ServerContext>): AbortSignal {
  return AbortSignal.any([goneOf(call), call.context.stopping]);
}
