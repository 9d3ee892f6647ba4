import { setUpOrExit } from "./build/setup.ts";
import { runInForeground } from "./command.ts";

await setUpOrExit(["perf_tools"]);
process.exit(await runInForeground("perf/cli/main.ts", process.argv.slice(2)));
