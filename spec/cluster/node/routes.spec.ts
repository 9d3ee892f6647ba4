import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { LinkClient } from "../../../src/cluster/link/link-client.ts";
import { idText } from "../../../src/object/ref.ts";
import { TestServer } from "../../server/client.ts";
import { expectDescribed, OPERATIONS, operationOf } from "../../server/described.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { SECRET, TestCluster, type TestNode } from "../cluster.ts";

const CLUSTER = OPERATIONS.map(({ operationId }) => operationId).filter(id => id.includes("v1-cluster"));
const NONE = new Uint32Array(0);

test("a server without a cluster answers each cluster path with ERR_PLASMID_NO_CLUSTER", async () => {
  await using server = await TestServer.start();
  for (const path of ["/v1/cluster", "/v1/cluster/objects?ref=x", "/v1/cluster/names/x"]) {
    const response = await server.fetch(path);
    expect({ path, status: response.status }).toEqual({ path, status: 404 });
    expect(((await response.json()) as { error: { code: string } }).error.code).toBe("ERR_PLASMID_NO_CLUSTER");
  }
});

describe.skipIf(withoutDirectory)("the routes of a cluster", () => {
  let cluster: TestCluster;
  let node: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(1, ["--capacity", "64MiB", "--workers", "1"]);
    [node] = cluster.nodes as [TestNode];
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  test.each([
    "wait=5ms",
    "wait=0.005",
    "wait&timeout=5ms",
    "wait=true&timeout=5",
    "wait=1&timeout=5",
    "wait=1h&timeout=5",
  ])("a wait for a name times out with ?%s", async parameter => {
    const response = await node.server.fetch(`/v1/cluster/names/missing?${parameter}`);
    expect(await response.json()).toMatchObject({ error: { code: "ERR_PLASMID_TIMED_OUT" } });
  });

  test.each(["false", "0", "0s"])("?wait=%s does not wait for a name", async wait => {
    const response = await node.server.fetch(`/v1/cluster/names/missing?wait=${wait}`);
    expect(await response.json()).toMatchObject({ error: { code: "ERR_PLASMID_NOT_FOUND" } });
  });

  test("every operation answers as the OpenAPI document describes", async () => {
    const ref = node.store.put("text", { pin: true });
    const asked = new Set<string>();
    const ask = async (method: string, path: string, body?: unknown) => {
      const response = await node.server.fetch(path, {
        method,
        ...(body !== undefined && { body: JSON.stringify(body) }),
      });
      expect({ path, ok: response.ok }).toEqual({ path, ok: true });
      expectDescribed(method, new URL(path, "http://localhost"), response);
      asked.add(operationOf(method, new URL(path, "http://localhost").pathname)!.operationId);
    };
    await ask("GET", "/v1/cluster");
    await ask("GET", `/v1/cluster/objects?ref=${encodeURIComponent(String(ref))}`);
    // A lookup of an object does not keep it alive.
    expect(node.store.holders(ref).map(({ pid }) => pid)).not.toContain(node.server.child.pid);
    await ask("PUT", "/v1/cluster/names/shared", { ref: String(ref) });
    await ask("PUT", "/v1/cluster/names/shared", { ref: String(ref), replace: true });
    const coded = { method: "PUT", body: JSON.stringify({ ref: String(ref) }), headers: { "content-encoding": "br" } };
    const refused = await node.server.fetch("/v1/cluster/names/shared", coded);
    expect([refused.status, refused.headers.get("accept-encoding")]).toEqual([415, "identity"]);
    await ask("GET", "/v1/cluster/names/shared");
    await ask("DELETE", "/v1/cluster/names/shared");
    await ask("PUT", "/v1/cluster/names?name=..", { ref: String(ref) });
    await ask("GET", "/v1/cluster/names?name=..");
    await ask("DELETE", "/v1/cluster/names?name=..");

    for (const method of ["POST", "GET", "DELETE"]) await ask(method, "/v1/cluster/drain");

    const { address } = (await node.connection.nodes())[0]!;
    const link = new LinkClient(address, { node: "00000000000000aa", secret: SECRET });
    const words = Uint32Array.of(ref.slot, ref.a, ref.b, ref.c, ref.d);
    const messages: [string, unknown][] = [
      ["objects", { refs: words, at: 1 }],
      ["references", { at: 2, whole: false, add: NONE, cache: NONE, drop: words, free: NONE }],
      ["freed", { refs: NONE }],
      ["ready", { refs: NONE }],
      ["presence", { refs: words }],
      ["collect", null],
      ["find", { refs: words }],
      ["free-moved", { refs: NONE }],
      ["survey", []],
      ["adopt", { refs: NONE, pinMs: [] }],
      ["adopt-names", []],
      ["moved", NONE],
      ["locked", null],
      ["recover", []],
      ["referenced", []],
      ["tasks/batch", { from: "a.1", to: undefined, sequence: 0, messages: [] }],
      ["tasks/bundle", { module: "/none.ts", version: "" }],
      ["tasks/probe", false],
      ["tasks/bytes", [String(ref)]],
      ["tasks/done", { epoch: "a", parts: [] }],
      ["tasks/states", { epoch: "a", parts: [1] }],
      ["tasks/cancel", { epoch: "a", parts: [1] }],
      ["tasks/find-actor", "none"],
      ["tasks/call-actor", { epoch: "a", parts: [] }],
      ["tasks/count-calls", { client: 1, max: 1 }],
      ["tasks/end-actor", { number: 1 }],
      ["tasks/waiting", null],
      ["tasks/displaced", null],
      ["tasks/keep", [String(ref)]],
      ["tasks/gate", { gate: String(ref), goesOn: false }],
    ];
    for (const [name, message] of messages) {
      await link.request("POST", `/v1/cluster/${name}`, message);
      asked.add(operationOf("POST", `/v1/cluster/${name}`)!.operationId);
    }
    asked.add(operationOf("POST", "/v1/cluster/hello")!.operationId);
    const path = `/v1/cluster/objects/${idText(ref)}/1?slot=${ref.slot}&from=0`;
    const payload = await link.open("GET", path, AbortSignal.timeout(5000));
    expect(payload.status).toBe(200);
    expect((await payload.bytes()).length).toBeGreaterThan(8);
    // This node's copy has format 1, so it cannot continue a download in format 2.
    const later = await link.open("GET", path.replace("/1?", "/2?"), AbortSignal.timeout(5000));
    expect(later.status).toBe(404);
    asked.add(operationOf("GET", `/v1/cluster/objects/${idText(ref)}/2`)!.operationId);
    for (const from of [5, 2 ** 20]) {
      const refused = await link.open("GET", path.replace("from=0", `from=${from}`), AbortSignal.timeout(5000));
      expect({ from, status: refused.status }).toEqual({ from, status: 400 });
    }
    const channel = await link.open("POST", "/v1/cluster/channel", AbortSignal.timeout(5000));
    expect([channel.status, await channel.text()]).toEqual([400, expect.stringContaining("Upgrade: plasmid-rpc")]);
    asked.add(operationOf("POST", "/v1/cluster/channel")!.operationId);
    expect(CLUSTER.filter(id => !asked.has(id))).toEqual([]);
  });

  test("the routes for nodes refuse unsigned requests", async () => {
    for (const name of ["objects", "references", "freed", "channel"]) {
      const response = await node.server.fetch(`/v1/cluster/${name}`, { method: "POST", body: "x" });
      expect({ name, status: response.status }).toEqual({ name, status: 401 });
    }
    const response = await node.server.fetch(`/v1/cluster/objects/${"0".repeat(32)}/1?slot=1&from=0`);
    expect(response.status).toBe(401);
  });
});
