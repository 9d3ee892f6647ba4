import { test } from "bun:test";
import { scaled } from "../../support/long.ts";
import { cleanUpAfterEach } from "../fresh.ts";
import { runModel } from "./run.ts";

/** The seconds for which new runs start. `verify:soak` sets it. */
const SECONDS = Number(process.env.PLASMID_MODEL_SOAK_SECONDS ?? scaled(15, 40));

cleanUpAfterEach();

test(
  "after many long series of commands, a store has the contents of a simple model",
  () => runModel({ numRuns: 3 * SECONDS, maxCommands: 250, seconds: SECONDS }),
  (SECONDS + 300) * 1000,
);
