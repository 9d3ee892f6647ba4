/** Results of database drivers and ORMs. */
import { readFileSync } from "node:fs";
import { Cache } from "plasmid-store/cache";
import {
  byRegister,
  load,
  once,
  type Row,
  type Rows,
  registered,
  serializer,
  TO_JSON,
  TO_OBJECT_OR_JSON,
  type Untyped,
} from "../row.ts";
import { rejection } from "./errors.ts";

/** In the project. The server starts after the peers, and a port chosen in advance could be taken by then. */
export const POSTGRES_ADDRESS_FILE = "postgres-address";

const url = (): string => `postgres://postgres:postgres@${readFileSync(POSTGRES_ADDRESS_FILE, "utf8")}/postgres`;
const SELECT = "select * from users order by id";

async function postgres(query: (sql: Untyped) => unknown): Promise<Untyped> {
  const module = load("postgres");
  // PGlite has a single session, in which the names of prepared statements would collide.
  const sql = (module.default ?? module)(url(), { max: 1, prepare: false });
  await using _ = { [Symbol.asyncDispose]: () => sql.end() };
  return await query(sql);
}

async function pg(query: (client: Untyped) => unknown): Promise<Untyped> {
  const client = new (load("pg").Client)(url());
  await client.connect();
  await using _ = { [Symbol.asyncDispose]: () => client.end() };
  return await query(client);
}

function drizzle(client: unknown): unknown {
  const { integer, pgTable, text, timestamp } = load("drizzle-orm/pg-core");
  const users = pgTable("users", {
    id: integer(),
    name: text(),
    joined: timestamp({ withTimezone: true }),
    tags: text().array(),
  });
  return load("drizzle-orm/node-postgres").drizzle(client).select().from(users);
}

async function sequelize(query: (model: Untyped) => unknown): Promise<unknown> {
  const { Sequelize, ARRAY, DATE, TEXT } = load("sequelize");
  const db = new Sequelize(url(), { logging: false });
  await using _ = { [Symbol.asyncDispose]: () => db.close() };
  return await query(db.define("user", { name: TEXT, joined: DATE, tags: ARRAY(TEXT) }, { timestamps: false }));
}

class User {
  name = "";

  greet(): string {
    return `Hello, ${this.name}`;
  }
}

export class ExportedUser extends User {}

async function typeorm(target: typeof User): Promise<unknown> {
  const { DataSource, EntitySchema } = load("typeorm");
  const columns = { id: { type: "int", primary: true }, name: { type: "text" } };
  const entities = [new EntitySchema({ name: target.name, target, tableName: "users", columns })];
  const source = await new DataSource({ type: "postgres", url: url(), entities }).initialize();
  await using _ = { [Symbol.asyncDispose]: () => source.destroy() };
  return await source.getRepository(target).find();
}

const useUser = (user: Untyped) => [user.joined.getTime(), user.tags.join(), user.avatar?.toString("hex"), user];
const useUsers = (users: Untyped) => Array.from(users, useUser);

const INTERVAL: Row = {
  load: () => load("pg"),
  create: async () => (await pg(client => client.query("select interval '90 minutes' as duration"))).rows,
  use: ([{ duration }]) => duration.toISO(),
};

export const POSTGRES: Rows = {
  "postgres.js result": { create: () => postgres(sql => sql.unsafe(SELECT)), use: useUsers },
  // A query is a promise that starts only when its `then` is called.
  "postgres.js query returned to getOrSet": {
    async create() {
      using cache = Cache.open(`queries-${process.pid}`, { capacity: "4MiB" });
      await postgres(sql => cache.getOrSet("users", () => sql.unsafe(SELECT)));
      return cache.get("users");
    },
    use: rows => [rows.count.toFixed(), useUsers(rows)],
  },
  "postgres.js empty result": {
    create: () => postgres(sql => sql`select 1 where false`),
    use: rows => [Array.isArray(rows), rows.length],
  },
  "postgres.js nested values()": {
    create: async () => ({ rows: await postgres(sql => sql`select n, 2 * n from generate_series(1, 100) n`.values()) }),
    use: ({ rows }) => rows.map(String),
  },
  "postgres.js error": rejection(
    () => postgres(sql => sql`select * from missing`.simple()),
    error => error.severity,
    () => (load("postgres").default ?? load("postgres")).PostgresError,
  ),
  "pg rows": { create: async () => (await pg(client => client.query(SELECT))).rows, use: useUsers },
  "pg result": {
    create: () => pg(client => client.query(SELECT)),
    // It holds the parsers of its columns, so registering its class cannot work.
    refused: { advice: ["plain object"], convert: ({ rows, rowCount }) => ({ rows, rowCount }) },
    path: "._parsers[0]",
    use: result => [result.rowCount, useUsers(result.rows)],
  },
  "pg interval": INTERVAL,
  "pg interval with register()": { ...INTERVAL, setup: registered(() => load("postgres-interval")) },
  "pg error": rejection(
    () => pg(client => client.query("select * from missing")),
    error => error.severity,
    () => load("pg").DatabaseError,
  ),
  "drizzle rows": { create: () => pg(drizzle), use: useUsers },
  "Sequelize instance": { create: () => sequelize(users => users.findByPk(1)), refused: TO_JSON, use: useUser },
  "Sequelize raw rows": { create: () => sequelize(users => users.findAll({ raw: true })), use: useUsers },
  "TypeORM entities of an exported class": {
    create: () => typeorm(ExportedUser),
    use: users => users.map((user: User) => [user instanceof ExportedUser, user.greet()]),
  },
  "TypeORM entities of a private class": {
    create: () => typeorm(User),
    refused: byRegister(() => User),
    path: "[0]",
    use: users => users.map((user: User) => user.greet()),
  },
};

function sqlite(Database: Untyped, query = "select 'Ada' as name, x'0102' as avatar, null as age"): unknown {
  using db = new Database(":memory:");
  return db.prepare(query).all();
}

const ownDatabase = () => (process.versions.bun ? load("bun:sqlite").Database : load("node:sqlite").DatabaseSync);
const useSqlite = ([row]: Untyped) => [row.name, row.avatar.join(), row.age];

export const SQLITE: Rows = {
  "node:sqlite rows": { create: () => sqlite(load("node:sqlite").DatabaseSync), use: useSqlite },
  "bun:sqlite or node:sqlite rows": { create: () => sqlite(ownDatabase()), use: useSqlite },
  "bun:sqlite or node:sqlite error": rejection(() => sqlite(ownDatabase(), "select * from missing")),
};

const model = (name: string, _id: () => unknown) =>
  once(() => {
    const { model, Schema } = load("mongoose");
    const fields = { _id: _id(), title: { type: String, required: true }, tags: [String] };
    return model(name, new Schema(fields, { autoCreate: false, autoIndex: false }));
  });
const Post = model("Post", () => load("mongoose").Schema.Types.ObjectId);
const Page = model("Page", () => String);
const STORED = { _id: "65e0a1b2c3d4e5f607182930", title: "Tea", tags: ["a"] };

/** Returns what `save()` would write after an edit. */
function edit(document: Untyped): unknown {
  document.tags.push("b");
  return [document.id, document.modifiedPaths(), document.getChanges()];
}

export const MONGOOSE: Rows = {
  "Mongoose document": {
    create: () => Post().hydrate(STORED),
    refused: { advice: ["toObject"], convert: post => post.toObject({ flattenObjectIds: true, flattenMaps: true }) },
    use: data => edit(Post().hydrate(data)),
  },
  "Mongoose toObject() with an ObjectId": {
    create: () => Post().hydrate(STORED).toObject(),
    use: data => [data._id.toHexString(), edit(Post().hydrate(data))],
  },
  "Mongoose toObject() with its ObjectId registered": {
    create: () => Post().hydrate(STORED).toObject(),
    setup: registered(() => load("mongoose").Types.ObjectId),
    use: data => [data._id.toHexString(), edit(Post().hydrate(data))],
  },
  "Mongoose document with all its classes registered": {
    create: () => Page().hydrate(STORED),
    setup: registered(
      Page,
      () => new (Page())().$__.constructor,
      () => new (Page())().$__.activePaths.constructor,
    ),
    refused: TO_OBJECT_OR_JSON,
    use: data => edit(Page().hydrate(data)),
  },
  "Mongoose document with a serializer": {
    create: () => Post().hydrate(STORED),
    setup: serializer(
      Post,
      post => post.toObject({ flattenObjectIds: true }),
      data => Post().hydrate(data),
    ),
    use: edit,
  },
  "Mongoose array": { create: () => Post().hydrate(STORED).tags, use: tags => tags.join() },
  "Mongoose error": rejection(
    () => new (Post())().validate(),
    error => [
      error.errors.title.kind,
      error.errors.title instanceof load("mongoose").Error.ValidatorError,
      error.toJSON(),
    ],
    () => load("mongoose").Error.ValidationError,
  ),
};
