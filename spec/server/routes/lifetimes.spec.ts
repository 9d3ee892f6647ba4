import { expect, test } from "bun:test";
import { tableFromArrays, tableToIPC } from "@uwdata/flechette";
import { SharedMap } from "../../../src/collections/index.ts";
import { Store } from "../../../src/index.ts";
import { Tensor, toNpy } from "../../../src/tensor/index.ts";
import { putFiller } from "../../support/filler.ts";
import { until } from "../../support/until.ts";
import { TestServer } from "../client.ts";

const OBJECTS = "/v1/stores/main/objects";
const JSON_TYPE = "application/json";
const numbers = new Float64Array(20_000);

/** The ways to create an object: its method, query, media type and body. The last three change an existing map. */
const REQUESTS: Record<string, [method: string, query: string, type?: string, body?: string | Uint8Array]> = {
  bytes: ["PUT", "replace", "application/octet-stream", new Uint8Array(100_000)],
  json: ["PUT", "replace", JSON_TYPE, "[1]"],
  converted: ["PUT", "replace", JSON_TYPE, JSON.stringify(Array(100_000).fill("text"))],
  npy: ["PUT", "replace", "application/x-npy", toNpy(new Tensor(numbers, [200, 100]))],
  arrow: ["PUT", "replace", "application/vnd.apache.arrow.stream", tableToIPC(tableFromArrays({ numbers }), {})!],
  records: ["PUT", "replace&key-field=id", JSON_TYPE, '[{"id":"c"}]'],
  merge: ["PUT", "merge&key-field=id", JSON_TYPE, '[{"id":"c"}]'],
  entry: ["PUT", "entry=c", JSON_TYPE, "3"],
  removal: ["DELETE", "entry=a"],
};

test.each([
  ["", true],
  ["&pin=false", false],
])("every object that a request names stays, unless it opts out: %j", async (option, stays) => {
  await using server = await TestServer.start({ capacity: "8MiB" });
  using store = Store.open("main", { directory: server.directory });
  for (const [name, [method, query, type, body]] of Object.entries(REQUESTS)) {
    // The request decides, whatever the previous version had.
    store.put(SharedMap.from({ a: 1, b: 2 }), { name, pin: !stays && "name" })[Symbol.dispose]();
    const init = { method, body, headers: type && { "content-type": type } } as RequestInit;
    expect([name, (await server.fetch(`${OBJECTS}/${name}?${query}${option}`, init)).ok]).toEqual([name, true]);
  }
  const names = Object.keys(REQUESTS);
  const named = [...store.objects()].filter(({ name }) => name !== undefined);
  expect(named.map(({ pins }) => pins)).toEqual(names.map(() => Number(stays)));
  const left = () => {
    Bun.gc(true);
    for (let i = 0; i < 20; i++) putFiller(store, new Uint8Array(2 ** 20));
    const all = new Set(store.objects().map(({ name }) => name));
    return names.filter(name => all.has(name));
  };
  if (stays) expect(left()).toEqual(names);
  else await until(() => left().length === 0);
});

test("a replaced upload goes at once, and a store that is full of uploads says so", async () => {
  await using server = await TestServer.start({ capacity: "4MiB" });
  using store = Store.open("main", { directory: server.directory });
  const put = (path: string) => server.fetch(`${OBJECTS}/${path}`, { method: "PUT", body: new Uint8Array(1_500_000) });
  const { ref } = (await (await put("photos:1")).json()) as { ref: string };
  await put("photos:1?replace");
  await until(() => store.stats().objects === 1);
  expect((await server.fetch(`${OBJECTS}/${encodeURIComponent(ref)}`)).status).toBe(410);
  await put("photos:2");
  const refused = await put("photos:3");
  const { error } = (await refused.json()) as { error: Error };
  expect([refused.status, error.message]).toEqual([507, expect.stringContaining('"photos:*" 2')]);
}, 60_000);
