import type { NodeService } from "../../cluster/node-service.ts";
import type { ServerContext } from "../context.ts";
import { HttpError } from "../http/http-error.ts";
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

/** This server's part in a cluster. @throws HttpError if it has none */
export function nodeOf({ context }: { context: ServerContext }): NodeService {
  if (context.node !== undefined) return context.node;
  throw new HttpError(404, "ERR_PLASMID_NO_CLUSTER", "this server is not in a cluster: start it with --cluster URL");
}
