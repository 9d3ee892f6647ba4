import { expect, test } from "bun:test";
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { useArrow } from "../../src/arrow/index.ts";
import { RetiredError } from "../../src/index.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { until } from "../support/until.ts";

cleanUpAfterEach();

const LIBRARIES = { "apache-arrow": arrow, flechette };
const NAMED = { name: "table", replace: true, pin: "name" } as const;

test.each(["apache-arrow", "flechette"] as const)("the columns of a retired table of %s throw", async library => {
  useArrow(arrow);
  const ids = Array.from({ length: 10_000 }, (_, i) => i);
  const table = new arrow.Table({
    id: arrow.vectorFromArray(ids, new arrow.Int32()),
    text: arrow.vectorFromArray(ids.map(String), new arrow.Utf8()),
    kind: arrow.vectorFromArray(ids.map(i => `kind ${i % 3}`)),
    pair: arrow.vectorFromArray(ids.map(i => [i, i])),
  });
  const store = freshStore();
  store.put(table, NAMED)[Symbol.dispose]();
  useArrow(LIBRARIES[library]);
  const current = store.current<arrow.Table>("table", { retireAfter: 0 });
  const old = current.value!;
  const columns = ["id", "text", "kind", "pair"].map(name => old.getChild(name)!);
  expect(columns.slice(0, 3).map(column => column.at(4))).toEqual([4, "4", "kind 1"]);
  store.put("next", NAMED);
  await until(() => store.stats().objects === 1);
  for (const column of columns) {
    for (const use of [() => column.at(4), () => [...column], () => column.toArray()])
      expect(use).toThrow(RetiredError);
  }
  expect(() => JSON.stringify(old.toArray())).toThrow(RetiredError);
  expect(current.value as unknown).toBe("next");
});
