import { expect, test } from "bun:test";
import { nodeChildren } from "../../../perf/run/node-child.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";

cleanUpAfterEach();

test("a child on Node.js measures the installed package with the harness's own rounds", async () => {
  const start = await nodeChildren();
  const env = { PLASMID_PERF_FOLDER: directory, PLASMID_PERF_DISK_FOLDER: directory, PLASMID_PERF_QUICK: "1" };
  await using child = start("node-hits", [], { env });
  const { cache } = await child.receive<{ cache: number[] }>();
  expect(cache).toHaveLength(20);
  expect(Math.min(...cache)).toBeGreaterThan(0);
}, 120_000);
