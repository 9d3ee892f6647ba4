/** A YCSB client of all databases. Arguments: its number, and their `Place` as JSON. Client 0 loads the records. */
import { requests, respond } from "../../run/child.ts";
import { NotInstalled } from "../../run/installed.ts";
import { nowNs } from "../../run/limits.ts";
import { DATABASES, type Database, type DatabaseName } from "../../ycsb/databases.ts";
import { Operations, type UserRecord, type WorkloadName } from "../../ycsb/workloads.ts";

/** A request to run a workload between two times of `nowNs`. */
export interface YcsbWindow {
  database: DatabaseName;
  workload: WorkloadName;
  fromNs: number;
  untilNs: number;
}

/** The response: how many operations have finished, and when the last one did. */
export interface YcsbResult {
  count: number;
  endNs: number;
}

/** The depth of Redis's pipeline, and the operations per transaction of lmdb. */
const IN_FLIGHT = 100;

function check(record: UserRecord): void {
  if (record.field9!.length !== 100) throw new Error("a record is incomplete");
}

const client = Number(process.argv[2]);
const operations = new Operations(client);
const opened = new Map<DatabaseName, { database: Database; keys: string[] }>();
for (const name of Object.keys(DATABASES) as DatabaseName[]) {
  try {
    opened.set(name, { database: await DATABASES[name](JSON.parse(process.argv[3]!)), keys: [...operations.keys] });
  } catch (error) {
    if (!(error instanceof NotInstalled)) throw error;
  }
}
for (let at = 0; client === 0 && at < operations.keys.length; at += IN_FLIGHT) {
  const keys = operations.keys.slice(at, at + IN_FLIGHT);
  const inserts = keys.map(key => ({ kind: "insert" as const, key, record: operations.record() }));
  for (const { database } of opened.values()) await database.run(inserts, check);
}
respond([...opened.keys()]);

for await (const { database: name, workload, fromNs, untilNs } of requests<YcsbWindow>()) {
  const { database, keys } = opened.get(name)!;
  await Bun.sleep((fromNs - nowNs()) / 1e6);
  let count = 0;
  do {
    await database.run(operations.next(workload, IN_FLIGHT, keys), check);
    count += IN_FLIGHT;
  } while (nowNs() < untilNs);
  respond({ count, endNs: nowNs() } satisfies YcsbResult);
}
for (const { database } of opened.values()) await database.close();
