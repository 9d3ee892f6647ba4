import type { ServerContext } from "../context.ts";
import { wholeNumber } from "../http/query.ts";
import type { Route } from "../http/router.ts";
import { finishInTurns } from "../turns.ts";
import { sendReport } from "./send-report.ts";

const MAX_PARTS = 16_384;
const DEFAULT_PARTS = 1024;

export const HEAP_ROUTE: Route<ServerContext> = {
  method: "GET",
  path: "/v1/stores/{store}/heap",
  about: "Divides the heap into equal parts and returns the held and evictable bytes in each.",
  access: "read",
  query: [
    { name: "parts", about: `number of parts, at most ${MAX_PARTS}; ${DEFAULT_PARTS} by default`, type: "integer" },
  ],
  answers: { 200: "the result, as JSON" },
  handle(call) {
    const { context, path, query } = call;
    const parts = wholeNumber(query, "parts", DEFAULT_PARTS, MAX_PARTS);
    return sendReport(call, () => finishInTurns(context.stores.get(path.store!).internals.server.heapSteps(parts)));
  },
};
