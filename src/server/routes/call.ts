import type { NodeService } from "../../cluster/node-service.ts";
import type { ServerCall, ServerContext } from "../context.ts";
import { HttpError } from "../http/http-error.ts";

/** Returns a signal that aborts when the client disconnects. */
export function disconnectSignal({ response }: ServerCall): AbortSignal {
  if (response.destroyed) return AbortSignal.abort();
  const controller = new AbortController();
  response.once("close", () => controller.abort());
  return controller.signal;
}

/** Returns a signal that aborts when the client disconnects or the server begins to stop. */
export function requestSignal(call: ServerCall): AbortSignal {
  return AbortSignal.any([disconnectSignal(call), call.context.stopping]);
}

/** Returns this server's cluster node. @throws HttpError if the server is not in a cluster */
export function nodeOf({ context }: { context: ServerContext }): NodeService {
  if (context.node !== undefined) return context.node;
  throw new HttpError(404, "ERR_PLASMID_NO_CLUSTER", "this server is not in a cluster: start it with --cluster URL");
}
