import { describe, expect, test } from "bun:test";
import { root } from "../../scripts/paths.ts";
import { RELEASES } from "./releases.ts";
import { python } from "./run.ts";
import { readSurface, SECTIONS, type Section } from "./surface/index.ts";

// docs/operate/upgrading.md promises that the public surface of a release stays in every later version.

for (const section of Object.keys(SECTIONS) as Section[]) {
  describe.skipIf(section === "python" && python() === undefined)(section, () => {
    let current: Set<string> | undefined;
    for (const { name, surfaceFile } of RELEASES) {
      const recorded = readSurface(surfaceFile)[section];
      if (recorded === undefined) continue;
      test(`everything that was public in ${name} still exists`, async () => {
        current ??= new Set(await SECTIONS[section](root));
        expect(recorded).not.toBeEmpty();
        expect(recorded.filter(fact => !current!.has(fact))).toEqual([]);
      }, 60_000);
    }
  });
}
