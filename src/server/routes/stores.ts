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

function answer(about: string, path: string, give: (call: StoreCall) => unknown): Route<ServerContext> {
  return {
    method: "GET",
    path: `/v1/stores/{store}/${path}`,
    about,
    access: "read",
    answers: { 200: "as JSON" },
    handle: call => sendReport(call, () => give(call)),
  };
}

export const STORE_ROUTES: readonly Route<ServerContext>[] = [
  {
    method: "GET",
    path: "/v1/stores",
    about: "Lists the stores of this server, with their size and use.",
    access: "read",
    answers: { 200: "as JSON" },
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
  answer("All numbers of a store.", "stats", call => storeOf(call).stats()),
  answer("The bytes that each process keeps, and what nobody keeps.", "usage", async call => ({
    usage: usageOf(await finishInTurns(storeOf(call).internals.server.holderSteps())),
  })),
  answer("The processes that keep objects, or those that keep the object `name`.", "holders", async call => {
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
    about: "The events of a store as server-sent events, from now on or from Last-Event-ID. Lost events are one `gap`.",
    access: "read",
    gives: ["text/event-stream"],
    answers: { 200: "the events, until the client closes" },
    handle: sendEvents,
  },
];
