/** `bun run build`: installs the packages and builds the core. With `--core`, it only updates the core. */
import { exitOnSetupError, setUpOrExit, updateCore } from "./setup.ts";

if (process.argv.includes("--core")) {
  const notice = setTimeout(() => console.error("set-up  building the core"), 1000);
  await updateCore().catch(exitOnSetupError);
  clearTimeout(notice);
} else await setUpOrExit();
