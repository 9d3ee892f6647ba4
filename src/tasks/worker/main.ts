/** The entry point of worker and actor processes. */
import { runWorker } from "./run-worker.ts";

runWorker();
