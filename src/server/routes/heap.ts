import type { ServerContext } from "../context.ts";
import { wholeNumber } from "../http/query.ts";
import type { Route } from "../http/router.ts";
import { finishInTurns } from "../turns.ts";
import { sendReport } from "./send-report.ts";

const MOST = 16_384;
const DEFAULT = 1024;

export const HEAP_ROUTE: Route<ServerContext> = {
  method: "GET",
  path: "/v1/stores/{store}/heap",
  about: "Where the objects are in the heap: the bytes of kept and of evictable objects in each of its equal parts.",
  access: "read",
  query: [{ name: "parts", about: `number of parts, at most ${MOST}; ${DEFAULT} by default`, type: "integer" }],
  answers: { 200: "as JSON" },
  handle(call) {
    const { context, path, query } = call;
    const parts = wholeNumber(query, "parts", DEFAULT, MOST);
    return sendReport(call, () => finishInTurns(context.stores.get(path.store!).internals.server.heapSteps(parts)));
  },
};
