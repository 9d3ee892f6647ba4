import { traceOf } from "../../tasks/protocol/trace.ts";
import type { ServerRoute } from "../context.ts";
import { sendJson } from "../http/send.ts";

const RESPONSES = { 200: "the result, as JSON", 404: "the server runs no tasks for this store" } as const;

export const TASK_ROUTES: readonly ServerRoute[] = [
  {
    method: "POST",
    path: "/v1/stores/{store}/tasks",
    about: "Accepts a client's task requests, one JSON message per line, until it closes the connection.",
    access: "write",
    accepts: ["application/x-ndjson"],
    gives: ["application/x-ndjson"],
    answers: {
      101: "messages about its tasks follow, after `Upgrade: plasmid-rpc`",
      200: "messages about its tasks in the body, without Upgrade",
      400: "the client uses another version of the task protocol",
      404: RESPONSES[404],
    },
    handle: ({ context, path, request, response }) => context.tasks.connect(path.store!, request, response),
  },
  {
    method: "GET",
    path: "/v1/stores/{store}/tasks",
    about: "The workers, the unfinished tasks, and the actors.",
    access: "read",
    answers: RESPONSES,
    handle: ({ context, path, response }) => sendJson(response, 200, context.tasks.of(path.store!).report),
  },
  {
    method: "GET",
    path: "/v1/stores/{store}/tasks/trace",
    about: "The last 10,000 tasks in the format of Chrome's trace viewer.",
    access: "read",
    answers: RESPONSES,
    handle: ({ context, path, response }) => sendJson(response, 200, traceOf(context.tasks.of(path.store!).history)),
  },
];
