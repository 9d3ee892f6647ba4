/** Compares the transports on equal terms: each transfer has a new receiver, and a new store or new files. */
import { mkdtempSync, rmSync } from "node:fs";
import { Child } from "./child.ts";
import { now } from "./clock.ts";
import type { Columns } from "./flights.ts";
import type { Progress } from "./progress.ts";
import type { Received } from "./receiver.ts";
import { type TransportName, transports } from "./transports.ts";

export const transferRounds = 5;
/** Lets the compiler and collector threads of both processes finish. */
const settleMs = 50;

/** The costs of passing the columns to a waiting process. */
export interface Transfer extends Omit<Received, "readAt"> {
  /** How long the sender was busy. */
  sendMs: number;
  /** The time from the start of the send until the receiver had read every page. */
  totalMs: number;
}

export async function compareTransports(
  columns: Columns,
  directory: string,
  progress: Progress,
): Promise<[name: string, rounds: Transfer[]][]> {
  const results = Object.keys(transports).map((name): [TransportName, Transfer[]] => [name as TransportName, []]);
  for (let round = 0; round < transferRounds; round++) {
    progress.update(round / transferRounds);
    // The order is random, because the cost of fresh memory depends on what was freed just before.
    for (const left = [...results]; left.length > 0;) {
      const [name, rounds] = left.splice(Math.floor(Math.random() * left.length), 1)[0]!;
      const path = mkdtempSync(`${directory}/transfer-`);
      rounds.push(await transfer(name, columns, directory, path));
      rmSync(path, { recursive: true });
    }
  }
  return results;
}

async function transfer(name: TransportName, columns: Columns, directory: string, path: string): Promise<Transfer> {
  const transport = transports[name](path);
  const child = new Child(`the receiver of ${name}`, "receiver.ts", directory, name, path);
  await child.next();
  Bun.gc(true);
  await Bun.sleep(settleMs);
  const start = now();
  child.send(transport.write(columns));
  const sendMs = now() - start;
  const { readAt, ...received } = await child.next<Received>();
  await child.release();
  transport.close?.();
  return { ...received, sendMs, totalMs: readAt - start };
}
