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

/** Returns the errors and warnings of writing a row's value without its remedy. */
async function complaintsOf(name: string, writer: Peer): Promise<{ errors: string[]; warnings: string[] }> {
  await writer.call("configure", name, false);
  return { errors: await writer.call("refusals", name), warnings: await writer.call("takeWarnings") };
}

/** Checks that every route refuses the value, or that there is one warning. Returns the messages. */
async function expectComplaint(name: string, writer: Peer, isRefused: boolean, path = ""): Promise<string[]> {
  const { errors, warnings } = await complaintsOf(name, writer);
  const messages = [...errors, ...warnings];
  expect({ errors: errors.length, warnings: warnings.length }, messages[0] ?? "accepted silently").toEqual(
    isRefused ? { errors: 5, warnings: 0 } : { errors: 0, warnings: 1 },
  );
  for (const message of messages) expect(message.match(/\.payload(\S*?):? /)?.[1], message).toBe(path);
  return messages;
}

/** Checks what the writer is told. Returns the first remedy that the message names. */
async function expectAdvice(name: string, writer: Peer): Promise<string> {
  const { refused, warned, path } = ROWS[name]!;
  const { advice } = (refused ?? warned)!;
  const messages = await expectComplaint(name, writer, refused !== undefined, path);
  for (const message of messages) expect(message.match(ADVICE)?.[0], message).toBeOneOf(advice);
  return messages[0]!.match(ADVICE)![0];
}

async function expectWarnings(name: string, writer: Peer): Promise<void> {
  const warnings = Object.entries(ROWS[name]!.warnings!).map(([path, reason]) =>
    expect.stringMatching(
      new RegExp(`${RegExp.escape(`$.payload${path}: `)}.* is not fully preserved: ${RegExp.escape(reason)}`),
    ),
  );
  expect(await complaintsOf(name, writer)).toEqual({ errors: [], warnings });
}

async function expectCopies(name: string, advice: string, writer: Peer, reader: Peer): Promise<void> {
  const { warnings = {}, isCopyBroken } = ROWS[name]!;
  for (const peer of [writer, reader]) await peer.call("configure", name, true);
  const { ids, expected } = await writer.call("write", name, advice);
  expect(expected).toBeString();
  const results = await reader.call("read", name, ids);
  for (const [route, result] of Object.entries(results)) {
    const copy = expect(result, route);
    (isCopyBroken ? copy.not : copy).toBe(route === "shared cache" ? expected.split("\n")[0]! : expected);
  }
  // The writer's worker may repeat the warnings when it returns the value.
  const isNew = (message: string) => !Object.values(warnings).some(reason => message.includes(reason));
  expect((await writer.call("takeWarnings")).filter(isNew)).toEqual([]);
  expect(await reader.call("takeWarnings")).toEqual([]);
  for (const peer of [writer, reader]) await peer.call("checkLibrary", name, advice);
}

describe.each(Object.keys(ROWS))("%s", name => {
  async function check(from: Runtime, to: Runtime): Promise<void> {
    if (name in POSTGRES) await startPostgres();
    const { refused, warned, refusedAt, warnings, needsNewProcesses } = ROWS[name]!;
    await using own = needsNewProcesses ? await startPeers() : undefined;
    const { [from]: writer, [to]: reader } = own ?? peers;
    if (refusedAt !== undefined) return void (await expectComplaint(name, writer, true, refusedAt));
    if (warnings) await expectWarnings(name, writer);
    await expectCopies(name, refused || warned ? await expectAdvice(name, writer) : "", writer, reader);
  }

  test("from Bun to Node.js", () => check("bun", "node"));
  test("from Node.js to Bun", () => check("node", "bun"));
});

test("at least two in five data structures work with no code of the user's", () => {
  const rows = Object.values(STRUCTURES);
  const working = rows.filter(
    row => (row.setup ?? row.refused ?? row.warned ?? row.refusedAt ?? row.warnings) === undefined,
  );
  expect(working.length / rows.length).toBeGreaterThanOrEqual(2 / 5);
});
