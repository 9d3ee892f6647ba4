import { existsSync } from "node:fs";
import { MEMORY_CORE } from "../build/memory-core.ts";
import { buildNodeBundle } from "../node/bundle.ts";
import { root } from "../paths.ts";
import { CORES, type CoreName, prebuiltLibrary } from "./prebuild.ts";
import { prebundle } from "./prebundle.ts";

const missing = (Object.keys(CORES) as CoreName[]).filter(core => !existsSync(prebuiltLibrary(core)));
if (missing.length > 0 || !existsSync(MEMORY_CORE)) {
  const names = [...missing, ...(existsSync(MEMORY_CORE) ? [] : ["memory"])].join(", ");
  console.error(
    `The package needs a core for each architecture, and one for in-process stores. Missing: ${names}. Build them with npm run build:prebuilds.`,
  );
  process.exit(1);
}
await prebundle(root);
await buildNodeBundle(root);
