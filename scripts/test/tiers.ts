/** Which specs belong to `verify`, and which to a stage of `verify:full`. Every spec is in exactly one of these groups. */
import { MAIN_SPECS } from "./main-specs.ts";
import { specsBelow } from "./specs.ts";

/** The spec patterns of each stage. A spec belongs to the first stage that matches it, or else to `features`. */
const STAGE_SPECS = {
  browser: [
    "spec/server/page/*.spec.ts",
    "spec/deploy/nginx.spec.ts",
    "spec/perf/dashboard/browser.spec.ts",
    "spec/perf/pictures.spec.ts",
  ],
  compat: ["spec/compat/**"],
  harness: ["spec/perf/**"],
  models: ["spec/model/**", "spec/memory-order.spec.ts"],
  operations: ["spec/cluster/**/{combined-failures,drain-failures,operated-sort,restarts,shuffles}.spec.ts"],
  packaging: [
    "spec/{bundle,bundled-tasks,first-run,package,prebuild}.spec.ts",
    "spec/deploy/containers.spec.ts",
    "spec/frameworks/**",
    "spec/libraries/**",
    "spec/native/compile.spec.ts",
    "spec/node/{install,tasks}.spec.ts",
    "spec/python/old-pip.spec.ts",
    "spec/unstorage/nitro.spec.ts",
    "spec/types/package-types.spec.ts",
  ],
  platforms: ["spec/store/open/in-process.spec.ts", "spec/containers/**"],
  soaks: ["spec/**/*soak.spec.ts"],
  views: ["spec/views/**"],
};

export type Tier = keyof typeof STAGE_SPECS | "verify" | "features";

export function tierOf(spec: string): Tier {
  if (MAIN_SPECS.includes(spec)) return "verify";
  const stages = Object.keys(STAGE_SPECS) as (keyof typeof STAGE_SPECS)[];
  return stages.find(stage => STAGE_SPECS[stage].some(pattern => new Bun.Glob(pattern).match(spec))) ?? "features";
}

export function specsOf(...tiers: Tier[]): string[] {
  return specsBelow("spec").filter(spec => tiers.includes(tierOf(spec)));
}
