import type { Release } from "../../base/async/weighted-semaphore.ts";
import type { NodeService } from "../../cluster/node-service.ts";
import { openMessages, type Store } from "../../store/store.ts";
import type { ServerCall, ServerContext } from "../context.ts";
import type { ListRequest } from "../housekeeping/housekeeping-messages.ts";
import { HttpError } from "../http/http-error.ts";
import type { Parameter } from "../http/router.ts";
import { jsonOf, SMALL_BODY_BYTES, sendLargeJson } from "../http/send.ts";

/** Returns the store in the request's path. @throws StoreNotFoundError */
export function storeOf({ context, path }: ServerCall): Store {
  return context.stores.get(path.store!);
}

/** Opens a separate Store for this request, for encoded values. Closing it releases everything acquired through it. */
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

type Build<T> = (signal: AbortSignal) => T | Promise<T>;

/** Sends a value whose JSON may be large. `build` is called again if the response has to wait for memory. */
export function sendReport(call: ServerCall, build: Build<unknown>): Promise<void> {
  return sendReportText(call, async signal => jsonOf(await build(signal)));
}

/** The query parameters of a listing that comes in pages. */
export const PAGING: readonly Parameter[] = [
  { name: "sort", about: "name, bytes, createdAt or pins; the largest and newest come first" },
  { name: "limit", about: "objects per page, at most 10,000 (default 100)", type: "integer" },
  { name: "cursor", about: "the cursor returned with the previous page" },
];

/** Sends a listing that the housekeeping thread builds. */
export function sendListing(call: ServerCall, request: ListRequest): Promise<void> {
  const { housekeeping } = call.context;
  return housekeeping.withPageMemory(memory =>
    sendReportText(call, signal => housekeeping.list({ ...request, memory }, signal, disconnectSignal(call))),
  );
}

/** Like `sendReport`, for JSON that is already serialized. */
async function sendReportText(call: ServerCall, build: Build<Uint8Array>): Promise<void> {
  const { response, context } = call;
  const { copies } = context.bodies;
  const signal = requestSignal(call);
  let release: Release | undefined;
  try {
    let body: Uint8Array | undefined = await build(signal);
    const bytes = body.length > SMALL_BODY_BYTES ? body.length : 0;
    release = copies.tryTake(bytes);
    if (release === undefined) {
      // Drop the body while waiting for memory, so that it can be garbage collected. It is rebuilt below.
      body = undefined;
      release = await copies.take(bytes, signal);
      body = await build(signal);
    }
    await sendLargeJson(response, body, context.stalls);
  } finally {
    release?.();
  }
}

/** Returns the Location of a name below `path`. Clients strip "." and ".." from paths, so those go in the query. */
export function locationOf({ context }: ServerCall, path: string, name: string, parameters = {}): string {
  const isDots = /^\.\.?$/.test(name);
  const query = String(new URLSearchParams({ ...(isDots && { name }), ...parameters }));
  return `${context.settings.basePath}${path}${isDots ? "" : `/${encodeURIComponent(name)}`}${query && `?${query}`}`;
}
