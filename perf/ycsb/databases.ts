/**
 * The contestants of YCSB, each in its fastest configuration for data that need not last. They have the same semantics:
 * a read returns all fields, and an update of one field never undoes another client's update of another field.
 */
import { Store } from "../../src/index.ts";
import { installed, NotInstalled } from "../run/installed.ts";
import { FIELDS, type Operation, type UserRecord } from "./workloads.ts";

export interface Database {
  /** Runs operations that are all in flight at once, and passes each record that it reads to `use`. */
  run(operations: readonly Operation[], use: (record: UserRecord) => void): Promise<void>;
  close(): unknown;
}

/** Where the databases are. */
export interface Place {
  directory: string;
  store: string;
  redisUrl: string | undefined;
}

/** One object per record, which an update replaces. */
async function plasmid({ directory, store: name }: Place): Promise<Database> {
  const store = Store.open(name, { directory, mustExist: true });
  return {
    async run(operations, use) {
      for (const operation of operations) {
        const { key } = operation;
        if (operation.kind === "read") use(store.peek<UserRecord>(key)!);
        else if (operation.kind === "insert") store.put(operation.record, { name: key, replace: true, pin: "name" });
        else {
          store.update<UserRecord>(key, record => {
            if (operation.kind === "read-modify-write") use(record!);
            record![operation.field] = operation.value;
            return record!;
          });
        }
      }
    },
    close: () => store.close(),
  };
}

/** Shared structures and a writable map, without syncs. Reads take no lock, and the writes share one transaction. */
async function lmdb({ directory }: Place): Promise<Database> {
  const { open } = await installed("lmdb", () => import("lmdb"));
  const db = open<UserRecord, string>({
    path: `${directory}/ycsb.lmdb`,
    sharedStructuresKey: Symbol.for("structures"),
    noSync: true,
    useWritemap: true,
    mapSize: 2 ** 32,
  });
  return {
    async run(operations, use) {
      // Without this, reads would not see the other clients' writes until the event loop runs.
      db.resetReadTxn();
      for (const { kind, key } of operations) if (kind === "read") use(db.get(key)!);
      const writes = operations.filter(operation => operation.kind !== "read");
      if (writes.length === 0) return;
      db.transactionSync(() => {
        for (const operation of writes) {
          if (operation.kind === "insert") db.putSync(operation.key, operation.record);
          else {
            const record = db.get(operation.key)!;
            if (operation.kind === "read-modify-write") use(record);
            record[operation.field] = operation.value;
            db.putSync(operation.key, record);
          }
        }
      });
    },
    close: () => db.close(),
  };
}

/** One compact hash per record, so that an update sends only its field. Bun's client pipelines the commands. */
async function redis({ redisUrl }: Place): Promise<Database> {
  if (redisUrl === undefined) throw new NotInstalled("redis-server");
  const client = new Bun.RedisClient(redisUrl);
  await client.send("CONFIG", ["SET", "hash-max-ziplist-value", "128"]);
  const fields = [...FIELDS];
  const runOne = async (operation: Operation, use: (record: UserRecord) => void) => {
    const { key } = operation;
    if (operation.kind === "insert") return await client.hset(key, operation.record);
    if (operation.kind !== "update") {
      // HMGET's reply is shorter than HGETALL's, which repeats the names.
      const values = await client.hmget(key, fields);
      const record: UserRecord = {};
      for (let i = 0; i < fields.length; i++) record[fields[i]!] = values[i]!;
      use(record);
    }
    return operation.kind === "read" || (await client.hset(key, operation.field, operation.value));
  };
  return {
    run: async (operations, use) => void (await Promise.all(operations.map(operation => runOne(operation, use)))),
    close: () => client.close(),
  };
}

/** Each function throws NotInstalled if its database is missing. */
export const DATABASES = { Plasmid: plasmid, lmdb, "pipelined Redis": redis };
export type DatabaseName = keyof typeof DATABASES;
