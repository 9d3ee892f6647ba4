import { dirname, join } from "node:path";
import { builtLibrary } from "../../scripts/paths.ts";

/** The build directory of perf/'s C programs and libraries. */
export const buildDirectory = join(dirname(builtLibrary("release")), "perf");
