import { test } from "bun:test";
import { cleanUpAfterEach } from "../fresh.ts";
import { runModel } from "./run.ts";

cleanUpAfterEach();

test(
  "a store matches a simple model after random commands that cover all features",
  () => runModel({ numRuns: 10, maxCommands: 80 }),
  300_000,
);
