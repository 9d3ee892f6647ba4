import type { ServerCall, ServerRoute } from "../context.ts";
import { notFound } from "../http/http-error.ts";
import { wholeNumber } from "../http/query.ts";
import { sendJson } from "../http/send.ts";
import { demandOf } from "../tasks/demand.ts";
import { hostReportOf } from "../tasks/host-report.ts";
import { MAX_RECENT_FAILURES, MAX_RECENT_TASKS, type TaskRecord } from "../tasks/task-journal.ts";
import { sendReport } from "./call.ts";

const LISTED = { usual: 1000, max: 100_000 };

const RESPONSES = { 200: "the result, as JSON", 404: "the server runs no tasks for this store" } as const;

export const TASK_ROUTES: readonly ServerRoute[] = [
  {
    method: "POST",
    path: "/v1/stores/{store}/tasks",
    about: "Accepts a client's task requests, one JSON message per line, until it closes the connection.",
    access: "write",
    isEndless: true,
    answers: {
      101: "messages about its tasks follow, after `Upgrade: plasmid-rpc`",
      400: "the request is no upgrade, or the client's release has another sharing number",
      404: RESPONSES[404],
    },
    handle: ({ context, path, request, response }) => context.tasks.connect(path.store!, request, response),
  },
  {
    method: "GET",
    path: "/v1/stores/{store}/tasks",
    about:
      "The counts of `calls` by task and method, the workers, the unfinished tasks, the actors with their `state`, their `groups` and `deaths`, and the demand for resources.",
    access: "read",
    query: [
      { name: "limit", about: `how many tasks to list (${LISTED.usual}; at most ${LISTED.max})`, type: "integer" },
    ],
    answers: RESPONSES,
    handle({ context, path, query, response }) {
      const host = context.tasks.of(path.store!);
      const limit = wholeNumber(query, "limit", LISTED.usual, LISTED.max, 0);
      sendJson(response, 200, { ...hostReportOf(host, limit), ...demandOf(host.scheduler) });
    },
  },
  {
    method: "GET",
    path: "/v1/stores/{store}/tasks/trace",
    about: "The last 10,000 calls of tasks and actors in the format of Chrome's trace viewer.",
    access: "read",
    answers: RESPONSES,
    handle: ({ context, path, response }) =>
      sendJson(response, 200, context.tasks.of(path.store!).scheduler.history.trace),
  },
  {
    method: "GET",
    path: "/v1/stores/{store}/tasks/recent",
    about: `The last ${MAX_RECENT_TASKS} calls of tasks and actors, and the last ${MAX_RECENT_FAILURES} failures, newest first. Running tasks are included once they print something.`,
    access: "read",
    answers: RESPONSES,
    handle: call => sendReport(call, () => listRecent(call)),
  },
  {
    method: "GET",
    path: "/v1/stores/{store}/tasks/recent/{task}",
    about: "A recent task with its error and its console output.",
    access: "read",
    answers: { ...RESPONSES, 404: "the task is not among the recent ones" },
    handle: sendRecent,
  },
];

const MAX_SUMMARY_LENGTH = 300;

function summaryOf({ error, log, isLogTruncated: _, ...record }: TaskRecord): object {
  // Not only the first line, which is "{" for a thrown object.
  const oneLine = (text?: string) => text?.replace(/\s+/g, " ").slice(0, MAX_SUMMARY_LENGTH);
  return {
    ...record,
    error: oneLine(error?.message) ?? null,
    thrown: oneLine(error?.thrown),
    hasLog: log.length > 0,
  };
}

function listRecent({ context, path }: ServerCall): object {
  const { tasks, failures } = context.tasks.journalOf(path.store!);
  return { tasks: tasks.map(summaryOf), failures: failures.map(summaryOf) };
}

function sendRecent({ context, path, response }: ServerCall): void {
  const { tasks, failures } = context.tasks.journalOf(path.store!);
  const record = [...tasks, ...failures].find(({ id }) => String(id) === path.task);
  if (record === undefined) throw notFound(`task ${path.task} is not among the recent tasks`);
  sendJson(response, 200, record);
}
