// The script of task workers on Node.js.
import { loadEntry } from "./load.js";

loadEntry("src/tasks/worker/run-worker.ts").runWorker();
