import type { Drain } from "../../cluster/drain/drain.ts";
import type { ServerCall, ServerRoute } from "../context.ts";
import { sendJson } from "../http/send.ts";
import { nodeOf } from "./call.ts";

const path = "/v1/cluster/drain";
const answers = { 200: "the state and progress of the drain", 404: "the server is not in a cluster" } as const;

function respond(call: ServerCall, change?: (drain: Drain) => void): void {
  nodeOf(call);
  const drain = call.context.drain!;
  change?.(drain);
  sendJson(call.response, 200, drain.status);
}

export const DRAIN_ROUTES: readonly ServerRoute[] = [
  {
    method: "POST",
    path,
    about: "Starts to retire this node: it stops taking tasks, and hands its objects over to the other nodes.",
    access: "write",
    answers,
    handle: call => respond(call, drain => drain.start()),
  },
  {
    method: "GET",
    path,
    about:
      "Returns the progress of the drain. In the state `drained`, switching the machine off loses only the `actors`, `localObjects` and `localStructures`.",
    access: "read",
    answers,
    handle: call => respond(call),
  },
  {
    method: "DELETE",
    path,
    about: "Cancels the drain, and puts this node back into service.",
    access: "write",
    answers,
    handle: call => respond(call, drain => drain.cancel()),
  },
];
