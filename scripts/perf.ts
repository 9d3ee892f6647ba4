import { runInForeground } from "./command.ts";
import { setUpOrExit } from "./setup.ts";

await setUpOrExit(["perf_tools"]);
process.exit(await runInForeground("perf/cli/main.ts", process.argv.slice(2)));
