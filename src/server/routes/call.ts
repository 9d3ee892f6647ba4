import type { NodeService } from "../../cluster/node-service.ts";
import { openMessages, type Store } from "../../store/store.ts";
import type { ServerCall, ServerContext } from "../context.ts";
import { HttpError } from "../http/http-error.ts";

/** Returns the store in the request's path. @throws StoreNotFoundError */
export function storeOf({ context, path }: ServerCall): Store {
  return context.stores.get(path.store!);
}

/** Opens that store again, for encoded values. Closing the result releases all that the request has touched. */
export function openOwn(call: ServerCall): Store {
  return openMessages(storeOf(call).name, { directory: call.context.settings.directory, mustExist: true });
}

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
