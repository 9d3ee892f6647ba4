import { afterEach, beforeEach, expect, test } from "bun:test";
import { join } from "node:path";
import {
  InvalidArgumentError,
  NodeUnavailableError,
  StoreClosedError,
  TimedOutError,
} from "../../../src/base/errors.ts";
import { connect, type NodeConnection } from "../../../src/cluster/index.ts";
import { Store } from "../../../src/store/store.ts";
import { TestFolder } from "../../server/serve.ts";

let folder: TestFolder;
let server: Bun.Server<undefined>;
let node: NodeConnection;
/** The server's answers to the next requests for a name. After the last one, it keeps them waiting. */
let answers: Response[];

beforeEach(async () => {
  folder = new TestFolder();
  answers = [];
  server = Bun.serve({
    unix: join(folder.path, "serve.sock"),
    fetch: ({ url }) =>
      url.includes("/names/") ? (answers.shift() ?? new Promise<never>(() => {})) : Response.json({ store: "main" }),
  });
  Store.open("main", { directory: folder.path, capacity: "1MiB" }).close();
  node = await connect("main", { directory: folder.path });
});

afterEach(() => {
  node.close();
  void server.stop(true);
  folder[Symbol.dispose]();
});

const refusal = (status: number, code: string) => Response.json({ error: { code, message: "no" } }, { status });
const wait = (options = {}) => node.get("rows", { anywhere: true, ...options }).catch(error => error);

test("a wait for a name can outlast the time limit of a single request", async () => {
  using ref = node.store.put(7);
  answers = [refusal(404, "ERR_PLASMID_TIMED_OUT"), Response.json({ ref: String(ref) })];
  expect(await wait()).toBe(7);
  answers = [refusal(404, "ERR_PLASMID_TIMED_OUT")];
  expect(await wait({ timeout: 5000 })).toBeInstanceOf(TimedOutError);
});

test("a wait for a name ends when its connection is closed", async () => {
  const waiting = wait();
  node.close();
  expect(await waiting).toBeInstanceOf(StoreClosedError);
});

test("a wait for a name ends with a NodeUnavailableError when the server stops", async () => {
  answers = [refusal(503, "ERR_PLASMID_STOPPING")];
  expect(await wait()).toBeInstanceOf(NodeUnavailableError);
});

test("a wait for a name validates its options like any other get", async () => {
  for (const options of [{ timeout: Number.NaN }, { timeout: "100" }, { signal: {} }])
    expect(await wait(options)).toBeInstanceOf(InvalidArgumentError);
});
