/** The counterpart of main.ts in a bundle or executable, where it runs before the application's code. */

import { join } from "node:path";
import { isBundled, setMainFile } from "../../runtime/bundle.ts";
import { STARTED_BUNDLE } from "../../runtime/process/launch.ts";
import { isExecutable, isMainThread, mainFile } from "../../runtime/process/process.ts";
import { setWorkerFile } from "../process/bundle.ts";
import { isWorker, WORKER_SUFFIX } from "../process/worker-mark.ts";
import { reportForeignBundle } from "../protocol/definitions.ts";
import { replayEntry } from "./replay.ts";

setWorkerFile(import.meta.path);

if (isWorker && isMainThread()) {
  const file: string | undefined = isExecutable ? mainFile() : Reflect.get(globalThis, STARTED_BUNDLE);
  if (file !== undefined) {
    // Only one copy of this package can serve the host.
    Reflect.deleteProperty(globalThis, STARTED_BUNDLE);
    // As in other workers, no module of the application is the main one.
    process.argv[1] = join(mainFile(), "..", "[worker]");
    setMainFile(process.argv[1]);
    // A task may use this path to start a process.
    process.argv0 = process.argv0.replace(WORKER_SUFFIX, "");
    // Loaded lazily, because every application imports this file.
    const { runWorker } = require("./run-worker.ts") as typeof import("./run-worker.ts");
    runWorker(() => replayEntry(file));
  } else if (isBundled) {
    reportForeignBundle();
  }
}
