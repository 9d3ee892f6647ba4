/** The entry point of worker and actor processes. */
// biome-ignore-all lint/correctness/useImportExtensions: in the tarball, these are the pre-bundled code.
import { enableCompileCache } from "../../code-cache/compile-cache.js";

enableCompileCache();
(require("./run-worker.js") as typeof import("./run-worker.ts")).runWorker();
