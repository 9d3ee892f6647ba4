import { expect, test } from "bun:test";
import { type HolderSummary, Store, type Usage } from "../../../src/index.ts";
import { TestServer } from "../client.ts";

test("the server aggregates holders incrementally and gets the same result as the store", async () => {
  await using server = await TestServer.start({ capacity: "64MiB" });
  using store = Store.open("main", { directory: server.directory });
  // Each part has 512 objects.
  const refs = Array.from({ length: 5000 }, (_, i) => store.put(i, { pin: i % 2 === 0 }));
  const get = async <T>(path: string) => (await (await server.fetch(`/v1/stores/main/${path}`)).json()) as T;
  const { holders } = await get<{ holders: HolderSummary[] }>("holders");
  expect(holders).toEqual(store.holders());
  expect(holders).toContainEqual(expect.objectContaining({ pid: process.pid, handledCount: 5000 }));
  const { usage } = await get<{ usage: Usage[] }>("usage");
  const withoutAge = (rows: Usage[]) => rows.map(({ pid, kind, count, bytes }) => ({ pid, kind, count, bytes }));
  expect(withoutAge(usage)).toEqual(withoutAge(store.usage()));
  expect(withoutAge(usage)).toContainEqual(expect.objectContaining({ pid: 0, kind: "pin", count: 2500 }));
  const { processes } = await get<{ processes: HolderSummary[] }>("processes");
  expect(processes).toEqual([expect.objectContaining({ pid: process.pid, handledCount: 5000, isServer: true })]);
  expect(refs).toHaveLength(5000);
});
