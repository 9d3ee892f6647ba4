/** A process that receives the columns once. Spawned by transfer.ts, with a transport and its directory. */
import { now } from "./clock.ts";
import { sum } from "./flights.ts";
import { memoryOf } from "./memory.ts";
import { receive, send } from "./parent.ts";
import { type TransportName, transports } from "./transports.ts";

export interface Received {
  readAt: number;
  privateBytes: number;
  delayMinutes: number;
  /** The sum of one value per page. */
  pageSum: number;
}

const transport = transports[process.argv[3] as TransportName](process.argv[4]!);
const pending = receive();
const ownBefore = memoryOf(process.pid).own;
send("waiting");
const columns = transport.read(await pending);
// A mapping defers its cost until the pages are read.
let pageSum = 0;
for (const column of Object.values(columns))
  for (let i = 0; i < column.length; i += 4096 / column.BYTES_PER_ELEMENT) pageSum += column[i];
const readAt = now();
const privateBytes = memoryOf(process.pid).own - ownBefore;
send({ readAt, privateBytes, delayMinutes: sum(columns.delay), pageSum } satisfies Received);
