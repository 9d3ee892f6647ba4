/** A child process that looks up every flight record. The same code reads a Map and a SharedMap. */
import { Store } from "plasmid-store";
import { now } from "./clock.ts";
import { storeName } from "./flights.ts";
import { memoryOf } from "./memory.ts";
import { directory, send } from "./parent.ts";
import { type FlightRecord, type RecordReader, recordCount, recordKey } from "./records.ts";

const store = Store.open(storeName, { directory, mustExist: true });
const before = memoryOf(process.pid).own;
const started = now();
const records = await store.get<ReadonlyMap<string, FlightRecord>>(process.argv[3]!);
let delayMinutes = records.get(recordKey(0))!.delay;
const firstMs = now() - started;
for (let row = 1; row < recordCount; row++) delayMinutes += records.get(recordKey(row))!.delay;
send({ firstMs, privateBytes: memoryOf(process.pid).own - before, delayMinutes } satisfies RecordReader);
