import { test } from "bun:test";
import { cleanUpAfterEach } from "../fresh.ts";
import { runModel } from "./run.ts";

cleanUpAfterEach();

test(
  "after any commands of all features, a store has the contents of a simple model",
  () => runModel({ numRuns: 10, maxCommands: 80 }),
  300_000,
);
