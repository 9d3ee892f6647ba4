import { commandOf } from "../../base/process-command.ts";
import { holdersOf } from "../../store/admin/holders.ts";
import type { ServerContext } from "../context.ts";
import type { Call, Route } from "../http/router.ts";
import { finishInTurns } from "../turns.ts";
import { sendReport } from "./send-report.ts";

const MAX_COMMAND_LENGTH = 1000;

export const PROCESSES_ROUTE: Route<ServerContext> = {
  method: "GET",
  path: "/v1/stores/{store}/processes",
  about: "Lists the processes that have the store open, with their command lines, holds and waits.",
  access: "read",
  answers: { 200: "the result, as JSON" },
  handle: call => sendReport(call, () => processesOf(call)),
};

async function processesOf({ context, path }: Call<ServerContext>): Promise<object> {
  const { server } = context.stores.get(path.store!).internals;
  const holders = holdersOf(await finishInTurns(server.holderSteps()));
  const waits = server.waits();
  const processes = holders
    .filter(({ pid }) => pid !== 0)
    .map(holder => ({
      ...holder,
      waitsFor: waits.get(holder.pid) ?? [],
      command: commandOf(holder.pid)?.slice(0, MAX_COMMAND_LENGTH) ?? null,
      isServer: holder.pid === process.pid,
    }));
  return { processes };
}
