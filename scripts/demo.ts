import { setUpOrExit } from "./build/setup.ts";
import { runInForeground } from "./command.ts";

await setUpOrExit();
process.exit(await runInForeground("examples/demo/main.ts", process.argv.slice(2)));
