import type { ServerRoute } from "../context.ts";
import { HttpError, stoppingError } from "../http/http-error.ts";
import { sendJson } from "../http/send.ts";

export const HEALTH_ROUTES: readonly ServerRoute[] = [
  {
    method: "GET",
    path: "/healthz",
    about: "Liveness check: succeeds while the server is running.",
    access: null,
    answers: { 200: "alive" },
    handle: ({ response }) => sendJson(response, 200, { status: "ok", pid: process.pid }),
  },
  {
    method: "GET",
    path: "/readyz",
    about: "Readiness check: succeeds if the stores are open and the server is not stopping.",
    access: null,
    answers: { 200: "ready", 503: "not ready" },
    handle({ context, response }) {
      if (context.stopping.aborted) throw stoppingError();
      if (context.housekeeping.destroyed.size > 0)
        throw new HttpError(503, "ERR_PLASMID_DESTROYED", "a store was destroyed: restart the server to recreate it");
      sendJson(response, 200, { status: "ready" });
    },
  },
];
