import type { NodeService } from "../../cluster/node-service.ts";
import type { ServerContext } from "../context.ts";
import { HttpError } from "../http/http-error.ts";

/** This server's part in a cluster. @throws HttpError if it has none */
export function nodeOf({ context }: { context: ServerContext }): NodeService {
  if (context.node !== undefined) return context.node;
  throw new HttpError(404, "ERR_PLASMID_NO_CLUSTER", "this server is not in a cluster: start it with --cluster URL");
}
