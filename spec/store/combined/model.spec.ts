import { test } from "bun:test";
import { scaled } from "../../support/long.ts";
import { SLOWNESS } from "../../support/slowness.ts";
import { cleanUpAfterEach } from "../fresh.ts";
import { runModel } from "./run.ts";

cleanUpAfterEach();

test(
  "a store matches a simple model after random commands that cover all features",
  () => runModel({ numRuns: scaled(8, 20), maxCommands: 80 }),
  300_000 * SLOWNESS,
);
