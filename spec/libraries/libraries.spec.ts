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
import { type Peer, startPeer } from "./start-peer.ts";

setDefaultTimeout(300_000);

const resources = new AsyncDisposableStack();
let project: string;
let bun: Peer;
let node: Peer;

beforeAll(async () => {
  project = resources.use(temporaryFolder("libraries")).path;
  for (const directory of [import.meta.dir, join(import.meta.dir, "project")])
    cpSync(directory, project, { recursive: true, filter: path => basename(path) !== "node_modules" });
  const install = await run([process.execPath, "install", "--frozen-lockfile", "--ignore-scripts"], { cwd: project });
  if (install.code !== 0) throw new Error(install.output);
  await linkForNode(project);
  const env = environmentOf(resources.use(new TestFolder()).path);
  bun = resources.use(await startPeer([process.execPath, "--no-install"], project, env));
  node = resources.use(await startPeer([await installNode()], project, env));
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

/** Checks what the writer is told. Returns the first remedy that the message names. */
async function expectAdvice(name: string, writer: Peer): Promise<string> {
  const { refused, warned, path = "" } = ROWS[name]!;
  await writer.call("configure", name, false);
  const errors = await writer.call("refusals", name);
  const warnings = await writer.call("takeWarnings");
  const messages = [...errors, ...warnings];
  expect({ errors: errors.length, warnings: warnings.length }, messages[0] ?? "accepted silently").toEqual(
    refused ? { errors: 4, warnings: 0 } : { errors: 0, warnings: 1 },
  );
  for (const message of messages) {
    expect(message.match(/\.payload((?:\.[\w$]+|\[.*?\])*)/)?.[1], message).toBe(path);
    expect(message.match(ADVICE)?.[0], message).toBeOneOf((refused ?? warned)!.advice);
  }
  return messages[0]!.match(ADVICE)![0];
}

async function expectWorkingCopies(name: string, advice: string, writer: Peer, reader: Peer): Promise<void> {
  for (const peer of [writer, reader]) await peer.call("configure", name, true);
  const { ids, expected } = await writer.call("write", name, advice);
  expect(expected).toBeString();
  const results = await reader.call("read", name, ids);
  for (const [route, result] of Object.entries(results)) expect(result, route).toBe(expected);
  for (const peer of [writer, reader]) {
    expect(await peer.call("takeWarnings")).toEqual([]);
    await peer.call("checkLibrary", name, advice);
  }
}

describe.each(Object.keys(ROWS))("%s", name => {
  async function check(writer: Peer, reader: Peer): Promise<void> {
    if (name in POSTGRES) await startPostgres();
    const { refused, warned } = ROWS[name]!;
    const advice = refused || warned ? await expectAdvice(name, writer) : "";
    await expectWorkingCopies(name, advice, writer, reader);
  }

  test("from Bun to Node.js", () => check(bun, node));
  test("from Node.js to Bun", () => check(node, bun));
});
