import { afterEach, describe, expect, test } from "bun:test";
import { endProcesses } from "../store/process.ts";
import { withoutDirectory } from "../support/directory.ts";
import { scaled } from "../support/long.ts";
import { SEED } from "../support/random.ts";
import { Soak } from "./soak.ts";

/** The seconds that the test lasts. `verify:soak` sets 300. */
const SECONDS = Number(process.env.PLASMID_CLUSTER_SOAK_SECONDS ?? scaled(8, 30));

afterEach(endProcesses);

describe.skipIf(withoutDirectory)("four nodes under load", () => {
  test(
    `lose no objects and leave none behind in ${SECONDS} s of random work and kills (PLASMID_TEST_SEED=${SEED})`,
    async () => {
      await using soak = await Soak.start(SEED);
      await soak.run(SECONDS * 1000);
      expect(soak.report).toEqual([]);
      expect(soak.reads).toBeGreaterThan(SECONDS);
      await soak.end();
      expect(soak.report).toEqual([]);
    },
    (SECONDS + 120) * 1000,
  );
});
