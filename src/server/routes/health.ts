import type { ServerRoute } from "../context.ts";
import { HttpError, stoppingError } from "../http/http-error.ts";
import { sendJson } from "../http/send.ts";
import { VERSION_INFO } from "../process/version.ts";

export const HEALTH_ROUTES: readonly ServerRoute[] = [
  {
    method: "GET",
    path: "/healthz",
    about: "Liveness check: succeeds while the server is running. Returns its version, layout and message format.",
    access: null,
    answers: { 200: "alive" },
    handle: ({ response }) => sendJson(response, 200, { status: "ok", pid: process.pid, ...VERSION_INFO }),
  },
  {
    method: "GET",
    path: "/readyz",
    about: "Readiness check: succeeds if the stores are usable, peers can reach the node, and it is in service.",
    access: null,
    answers: { 200: "ready", 503: "not ready" },
    handle({ context, response }) {
      if (context.stopping.aborted) throw stoppingError();
      if (context.housekeeping.destroyed.size > 0)
        throw new HttpError(503, "ERR_PLASMID_DESTROYED", "a store was destroyed: restart the server to recreate it");
      const stuck = context.stores.probeLocks();
      if (stuck !== undefined) throw stuck;
      const problem = context.tasks.nodeProblem;
      if (problem !== undefined)
        throw new HttpError(503, "ERR_PLASMID_NODE_UNAVAILABLE", `this node is misconfigured: ${problem}`);
      if (context.drain?.isOutOfService)
        throw new HttpError(
          503,
          "ERR_PLASMID_DRAINING",
          "the node is draining: plasmid drain --cancel puts it back into service",
        );
      sendJson(response, 200, { status: "ready" });
    },
  },
];
