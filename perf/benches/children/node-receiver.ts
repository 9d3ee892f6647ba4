/** Runs on Node.js. Receives the payloads of node-sender.ts from the store that the argument names, or else by IPC. */
import { type Arrival, sumOfPages } from "../../peers/transports.ts";
import { openStore } from "../../run/bench.ts";
import type { Payload } from "./node-sender.ts";

function read({ startNs, bytes }: Payload): Arrival {
  const sum = sumOfPages(bytes);
  return { ns: Number(process.hrtime.bigint() - startNs), sum };
}

const name = process.argv[2];
const store = name === undefined ? undefined : openStore(name);
process.on("message", (payload: Payload) => process.send!(read(payload)));
process.send!("ready");
for (let i = 0; store !== undefined; i++) process.send!(read(await store.get<Payload>(`handed/${i}`)));
