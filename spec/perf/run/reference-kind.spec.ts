import { expect, test } from "bun:test";
import { COPIES, PEERS } from "../../../perf/codec/implementations.ts";
import { referenceKindOf } from "../../../perf/run/reference-kind.ts";
import { BUDGET } from "../../../perf/run/row.ts";
import { exactly } from "../../../perf/stats/sample.ts";

const kindOf = (what: string) => referenceKindOf({ limit: { what, measured: exactly(1) } });

test("other tools are peers, and the hardware, the runtime and Plasmid itself are limits", () => {
  const serializers = Object.keys(PEERS).filter(name => !COPIES.includes(name));
  const peers = [...serializers, "LMDB in /dev/shm", "pipelined Redis", "Bun's IPC", "piscina", "a Map in the heap"];
  expect(peers.filter(name => kindOf(name) !== "peer")).toEqual([]);
  const limits = [
    ...COPIES,
    "TypedArray.set",
    "an FFI ArrayBuffer over it",
    "sum, warm local array",
    "a fresh SharedMap",
    "raw TCP",
    "one process",
  ];
  expect(limits.filter(name => kindOf(name) !== "limit")).toEqual([]);
  expect([kindOf(BUDGET), referenceKindOf({})]).toEqual(["budget", undefined]);
});
