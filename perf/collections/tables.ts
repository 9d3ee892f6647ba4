/** The ways to share a keyed table among processes, each in its fastest configuration for data that need not last. */
import { Database } from "bun:sqlite";
import { rmSync, statSync } from "node:fs";
import { SharedMap } from "../../src/collections/index.ts";
import type { Store } from "../../src/index.ts";
import type { DataSet, Row } from "./data.ts";
import { lmdbOpener } from "./lmdb.ts";

export interface Place {
  store: Store;
  /** A path in shared memory, to which each table appends its name. */
  path: string;
}

export interface Reader {
  record(key: string): unknown;
  field(key: string): unknown;
}

export interface Table {
  what: string;
  /** Writes the table, replacing an earlier one, and returns its size in bytes. */
  build(place: Place, entries: [string, Row][]): Promise<number>;
  /** Loads what the table needs, and returns the function that opens it. */
  opener(place: Place, field: DataSet["field"]): Promise<() => Reader>;
}

function publish(store: Store, name: string, value: unknown): number {
  store.put(value, { name, replace: true, pin: "name" });
  return store.objects().find(object => object.name === name)!.bytes;
}

function withField(record: (key: string) => unknown, [first, second]: DataSet["field"]): Reader {
  if (second === undefined) return { record, field: key => (record(key) as Row)[first] };
  return { record, field: key => ((record(key) as Row)[first] as Row)[second] };
}

const sharedMap: Table = {
  what: "SharedMap",
  build: async ({ store }, entries) => publish(store, "shared", SharedMap.from(entries)),
  opener:
    async ({ store }, [first, second]) =>
    () => {
      const map = store.getSync<SharedMap<string>>("shared");
      return {
        record: key => map.get(key),
        field: second === undefined ? key => map.getIn(key, first) : key => map.getIn(key, first, second),
      };
    },
};

const heapMap: Table = {
  what: "a Map in the heap",
  build: async ({ store }, entries) => publish(store, "heap", new Map(entries)),
  opener:
    async ({ store }, field) =>
    () => {
      const map = store.getSync<Map<string, Row>>("heap");
      return withField(key => map.get(key), field);
    },
};

const lmdb: Table = {
  what: "lmdb",
  async build(place, entries) {
    rmSync(`${place.path}.lmdb`, { force: true });
    const db = (await lmdbOpener(place))();
    db.transactionSync(() => {
      for (const [key, row] of entries) db.putSync(key, row);
    });
    const { lastPageNumber, pageSize } = db.getStats() as { lastPageNumber: number; pageSize: number };
    await db.close();
    return (lastPageNumber + 1) * pageSize;
  },
  async opener(place, field) {
    const open = await lmdbOpener(place);
    return () => {
      const db = open();
      return withField(key => db.get(key), field);
    };
  },
};

/** One column per field. Nested objects are JSON. */
const sqlite: Table = {
  what: "bun:sqlite",
  async build({ path }, entries) {
    rmSync(`${path}.sqlite`, { force: true });
    using db = new Database(`${path}.sqlite`);
    const columns = Object.entries(entries[0]![1]).map(([name, value]) => (isNested(value) ? `${name} JSON` : name));
    db.run("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -262144");
    db.run(`CREATE TABLE rows (key TEXT PRIMARY KEY, ${columns.join(", ")}) WITHOUT ROWID`);
    const insert = db.query(`INSERT INTO rows VALUES (?${", ?".repeat(columns.length)})`);
    const cell = (value: unknown) => (isNested(value) ? JSON.stringify(value) : (value as string));
    db.transaction(() => {
      for (const [key, row] of entries) insert.run(key, ...Object.values(row).map(cell));
    })();
    return statSync(`${path}.sqlite`).size;
  },
  opener:
    async ({ path }, [first, second]) =>
    () => {
      const db = new Database(`${path}.sqlite`, { readonly: true });
      // One long transaction spares each query the file locks.
      db.run("PRAGMA mmap_size = 1073741824; BEGIN");
      const nested = db
        .query("SELECT name FROM pragma_table_info('rows') WHERE type = 'JSON'")
        .values()
        .flat() as string[];
      const all = db.query<Row, [string]>("SELECT * FROM rows WHERE key = ?");
      const one = db.query<Row, [string]>(
        `SELECT ${first}${second ? ` ->> '${second}'` : ""} AS value FROM rows WHERE key = ?`,
      );
      return {
        record(key) {
          const row = all.get(key)!;
          for (const name of nested) row[name] = JSON.parse(row[name] as string);
          return row;
        },
        field: key => one.get(key)!.value,
      };
    },
};

function isNested(value: unknown): boolean {
  return typeof value === "object" && value !== null;
}

export const TABLES = { sharedMap, heapMap, lmdb, sqlite };
export type TableName = keyof typeof TABLES;
