/** Put and get of an Arrow table of 200,000 flights, compared with Arrow's IPC encoding within one process. */
import * as flechette from "@uwdata/flechette";
import * as arrow from "apache-arrow";
import { do_not_optimize } from "mitata";
import { useArrow } from "../../src/arrow/index.ts";
import { destroyStore, newStore } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { inRounds } from "../run/rounds.ts";
import { quotients, sampleOf } from "../stats/sample.ts";

const file = await Bun.file(new URL("../data/flights-200k.arrow", import.meta.resolve("vega-datasets"))).bytes();
const store = newStore({ capacity: "64MiB" });

function repeat(work: () => unknown): (count: number) => void {
  return count => {
    for (let i = 0; i < count; i++) do_not_optimize(work());
  };
}

for (const [name, library] of [
  ["apache-arrow", arrow],
  ["flechette", flechette],
] as const) {
  useArrow(library);
  const table = library.tableFromIPC(file) as arrow.Table & flechette.Table;
  const message = library.tableToIPC(table, { format: "stream" } as never) as Uint8Array;
  const ref = store.put(table, { pin: true });
  const ns = await inRounds({
    put: repeat(() => store.free(store.put(table))),
    write: repeat(() => library.tableToIPC(table, { format: "stream" } as never)),
    get: repeat(() => store.peek(ref)),
    read: repeat(() => library.tableFromIPC(message)),
  });
  const us = (times: readonly number[]) => sampleOf(times.map(value => value / 1000));
  const bytes = message.length;
  report({
    what: `put of an Arrow table of 1.6 MB, ${name}`,
    unit: "µs",
    bytes,
    measured: us(ns.put),
    limit: { what: "tableToIPC", measured: us(ns.write) },
    ratio: sampleOf(quotients(ns.write, ns.put)),
  });
  report({
    what: `get of an Arrow table of 1.6 MB, ${name}`,
    unit: "µs",
    measured: us(ns.get),
    limit: { what: "tableFromIPC", measured: us(ns.read) },
    ratio: sampleOf(quotients(ns.read, ns.get)),
  });
}
destroyStore(store);
