/** The entry point of worker and actor processes. */
// biome-ignore lint/correctness/useImportExtensions: in the tarball, this is the pre-bundled code that task modules use.
import { runWorker } from "./run-worker.js";

runWorker();
