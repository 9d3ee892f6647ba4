import { holdersOf } from "../../store/admin/holders.ts";
import { usageOf } from "../../store/admin/usage.ts";
import { parseTarget } from "../../store/target.ts";
import type { ServerContext } from "../context.ts";
import type { Call, Route } from "../http/router.ts";
import { sendJson } from "../http/send.ts";
import { finishInTurns } from "../turns.ts";
import { sendEvents } from "./send-events.ts";
import { sendReport } from "./send-report.ts";

type StoreCall = Call<ServerContext>;

const storeOf = ({ context, path }: StoreCall) => context.stores.get(path.store!);

function reportRoute(about: string, path: string, build: (call: StoreCall) => unknown): Route<ServerContext> {
  return {
    method: "GET",
    path: `/v1/stores/{store}/${path}`,
    about,
    access: "read",
    answers: { 200: "the result, as JSON" },
    handle: call => sendReport(call, () => build(call)),
  };
}

export const STORE_ROUTES: readonly Route<ServerContext>[] = [
  {
    method: "GET",
    path: "/v1/stores",
    about: "Lists the stores of this server, with their size and use.",
    access: "read",
    answers: { 200: "the result, as JSON" },
    handle({ context, response }) {
      const all = [...context.stores.stats()];
      const stores = all.map(([name, { capacity, used, objects, clients, diskBytes }]) => ({
        name,
        capacity,
        used,
        objects,
        clients,
        diskBytes,
        isNode: context.node !== undefined,
        hasTasks: context.tasks.hosts.has(name),
      }));
      sendJson(response, 200, { stores });
    },
  },
  reportRoute("Returns the store's statistics.", "stats", call => storeOf(call).stats()),
  reportRoute("Returns the bytes held by each process, and the evictable bytes.", "usage", async call => ({
    usage: usageOf(await finishInTurns(storeOf(call).internals.server.holderSteps())),
  })),
  reportRoute("Lists the processes that hold objects, or the holders of the object `name`.", "holders", async call => {
    const name = call.query.get("name");
    const store = storeOf(call);
    return {
      holders:
        name === null
          ? holdersOf(await finishInTurns(store.internals.server.holderSteps()))
          : store.holders(parseTarget(store.internals.server, name)),
    };
  }),
  {
    method: "GET",
    path: "/v1/stores/{store}/events",
    about:
      "Streams the store's events as server-sent events, resuming from Last-Event-ID if given. Missed events are reported as one `gap`.",
    access: "read",
    gives: ["text/event-stream"],
    answers: { 200: "the events, until the client closes" },
    handle: sendEvents,
  },
];
