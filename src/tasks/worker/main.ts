/** The entry point of worker and actor processes. */
// biome-ignore-all lint/correctness/useImportExtensions: in the tarball, these are the pre-bundled code.
import { enableCompileCache } from "../../code-cache/compile-cache.js";

enableCompileCache();
(await import("./run-worker.js")).runWorker();
