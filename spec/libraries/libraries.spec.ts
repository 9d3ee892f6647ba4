/**
 * A value of a real library comes back working, or its writer gets the path and advice that works. The table is in
 * rows/, and row.ts explains its columns. To run some rows: `bun test spec/libraries/libraries.spec.ts -t Luxon`.
 */
import { afterAll, beforeAll, describe, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { basename, join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { environmentOf } from "../frameworks/server.ts";
import { TestFolder } from "../server/serve.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { once } from "./row.ts";
import { POSTGRES, POSTGRES_ADDRESS_FILE } from "./rows/databases.ts";
import { ROWS } from "./rows/index.ts";
import { STRUCTURES } from "./rows/structures.ts";
import { type Peer, startPeer } from "./start-peer.ts";

setDefaultTimeout(300_000);

type Runtime = "bun" | "node";

const resources = new AsyncDisposableStack();
let project: string;
let peers: Record<Runtime, Peer>;

/** Starts an application on each runtime. The two share their stores. */
async function startPeers(): Promise<Record<Runtime, Peer> & AsyncDisposable> {
  await using stack = new AsyncDisposableStack();
  const env = environmentOf(stack.use(new TestFolder()).path);
  const bun = stack.use(await startPeer([process.execPath, "--no-install"], project, env));
  const node = stack.use(await startPeer([await installNode()], project, env));
  return Object.assign(stack.move(), { bun, node });
}

beforeAll(async () => {
  project = resources.use(temporaryFolder("libraries")).path;
  for (const directory of [import.meta.dir, join(import.meta.dir, "project")])
    cpSync(directory, project, { recursive: true, filter: path => basename(path) !== "node_modules" });
  const install = await run([process.execPath, "install", "--frozen-lockfile", "--ignore-scripts"], { cwd: project });
  if (install.code !== 0) throw new Error(install.output);
  await linkForNode(project);
  peers = resources.use(await startPeers());
});

afterAll(() => resources.disposeAsync());

/** Takes seconds, so only the rows that need it wait for it. */
const startPostgres = once(async () => {
  const load = createRequire(join(project, "package.json"));
  const db = await load("@electric-sql/pglite").PGlite.create();
  resources.defer(() => db.close());
  await db.exec(`
    create table users (id int primary key, name text, joined timestamptz, tags text[], settings jsonb, avatar bytea);
    insert into users values
      (1, 'Ada', '2024-02-29 12:00Z', '{a,b}', '{"dark": true}', 'png'), (2, 'Bo', '2025-01-01 00:00Z', '{}', '{}', '')`);
  const { PGLiteSocketServer } = load("@electric-sql/pglite-socket");
  const server = new PGLiteSocketServer({ db, host: "127.0.0.1", port: 0, maxConnections: 8 });
  await server.start();
  resources.defer(() => server.stop());
  writeFileSync(join(project, POSTGRES_ADDRESS_FILE), server.getServerConn());
});

const ADVICE = /toObject|toJSON|toJS|registerSerializer|\bregister(?=\()|plain object/;

/** Checks that every route refuses a row's value without its remedy. Returns the messages. */
async function expectRefusal(name: string, writer: Peer, path = ""): Promise<string[]> {
  await writer.call("configure", name, false);
  const messages = await writer.call("refusals", name);
  expect(messages.length, messages[0] ?? "accepted").toBe(5);
  for (const message of messages) expect(message.match(/\.payload(\S*?):? /)?.[1], message).toBe(path);
  return messages;
}

/** Checks what the writer is told. Returns the first remedy that the message names. */
async function expectAdvice(name: string, writer: Peer): Promise<string> {
  const { refused, path } = ROWS[name]!;
  const messages = await expectRefusal(name, writer, path);
  for (const message of messages) expect(message.match(ADVICE)?.[0], message).toBeOneOf(refused!.advice);
  return messages[0]!.match(ADVICE)![0];
}

async function expectCopies(name: string, advice: string, writer: Peer, reader: Peer): Promise<void> {
  for (const peer of [writer, reader]) await peer.call("configure", name, true);
  const { ids, expected } = await writer.call("write", name, advice);
  expect(expected).toBeString();
  const results = await reader.call("read", name, ids);
  for (const [route, result] of Object.entries(results))
    expect(result, route).toBe(route === "shared cache" || route === "current" ? expected.split("\n")[0]! : expected);
  for (const peer of [writer, reader]) await peer.call("checkLibrary", name, advice);
}

describe.each(Object.keys(ROWS))("%s", name => {
  async function check(from: Runtime, to: Runtime): Promise<void> {
    if (name in POSTGRES) await startPostgres();
    const { refused, refusedAt, needsNewProcesses } = ROWS[name]!;
    await using own = needsNewProcesses ? await startPeers() : undefined;
    const { [from]: writer, [to]: reader } = own ?? peers;
    if (refusedAt !== undefined) return void (await expectRefusal(name, writer, refusedAt));
    await expectCopies(name, refused ? await expectAdvice(name, writer) : "", writer, reader);
  }

  test("from Bun to Node.js", () => check("bun", "node"));
  test("from Node.js to Bun", () => check("node", "bun"));
});

test("at least two in five data structures work with no code of the user's", () => {
  const rows = Object.values(STRUCTURES);
  const working = rows.filter(row => (row.setup ?? row.refused ?? row.refusedAt) === undefined);
  expect(working.length / rows.length).toBeGreaterThanOrEqual(2 / 5);
});
