import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fromArrow, loadArrow } from "../../../src/formats/arrow.ts";
import { Store } from "../../../src/index.ts";
import { TestServer } from "../client.ts";

test("JSON responses keep every digit and every column", async () => {
  await loadArrow();
  await using server = await TestServer.start();
  using store = Store.open("main", { directory: server.directory });
  const get = async (name: string, accept: string) => {
    const response = await server.fetch(`/v1/stores/main/objects/${name}`, { headers: { accept } });
    return [response.headers.get("content-type"), await response.text()];
  };
  store.put({ id: 1234567890123456789n, double: 2 ** 60 }, { name: "numbers" });
  for (const accept of ["*/*", "application/json"]) {
    const json = '{"id":1234567890123456789,"double":1.152921504606847e+18}';
    expect(await get("numbers", accept)).toEqual(["application/json", json]);
  }
  const table = fromArrow(readFileSync(join(import.meta.dir, "../../formats/output/join.arrows")));
  store.put({ table }, { name: "nested" });
  const json = '{"table":[{"id":1,"v":"x","id_1":1,"v_1":"y"}]}';
  expect(await get("nested", "application/json")).toEqual(["application/json", json]);
  store.put(table, { name: "table" });
  expect(await get("table", "application/json")).toEqual(["application/json", '[{"id":1,"v":"x","id_1":1,"v_1":"y"}]']);
});
