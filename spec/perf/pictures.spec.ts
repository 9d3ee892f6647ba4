import { describe, expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { DASHBOARD_PICTURE } from "../../perf/history/published.ts";
import { findChromium } from "../../perf/pictures/browser.ts";
import { dashboardPicture, type Pictures, serverPictures } from "../../perf/pictures/pictures.ts";
import { RunDirectories } from "../../perf/run/run-directories.ts";
import { root } from "../../scripts/paths.ts";

/** The directory for the screenshots, for people to inspect. */
const SHOTS = process.env.PLASMID_TEST_SHOTS;
/** The pictures are in the package, whose size has a limit. */
const MAX_BYTES = 50_000;

async function expectValid(pictures: Pictures): Promise<void> {
  for (const [path, png] of Object.entries(pictures)) {
    if (SHOTS !== undefined) {
      mkdirSync(SHOTS, { recursive: true });
      writeFileSync(join(SHOTS, basename(path)), png);
    }
    expect(await Bun.file(join(root, path)).exists()).toBe(true);
    expect(await new Bun.Image(png).metadata()).toMatchObject({ format: "png", width: 1100 });
    expect(png.length).toBeLessThan(MAX_BYTES);
  }
}

describe.skipIf(findChromium() === undefined)("the pictures for the documentation", () => {
  test("show a change in the dashboard's history", async () => {
    const pictures = await dashboardPicture();
    await expectValid(pictures);
    expect(Object.keys(pictures)).toEqual([DASHBOARD_PICTURE]);
  }, 120_000);

  test("show the server's overview and its tasks", async () => {
    using directories = new RunDirectories();
    const pictures = await serverPictures(directories, 1, new AbortController().signal);
    expect(Object.keys(pictures)).toHaveLength(2);
    await expectValid(pictures);
  }, 120_000);
});
