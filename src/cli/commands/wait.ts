import { parseTarget } from "../../store/target.ts";
import { Failure, time } from "../shared/command.ts";
import { interruptible } from "../shared/interrupt.ts";
import { printJson } from "../shared/output.ts";
import { openStore, type StoreOptions, storeCommand } from "../shared/store-options.ts";

interface Options extends StoreOptions {
  timeout?: number;
}

export const wait = storeCommand("wait", {
  usage: "NAME...",
  summary: "wait until objects exist",
  about: "Waits until an object exists under each name. Exits with 1 on timeout.",
  examples: ["plasmid wait results/1 --timeout 30s --store main && plasmid get results/1 --store main"],
})
  .argument("<name...>")
  .option("--timeout <TIME>", "maximum time to wait, such as 30s or 2m (default: no limit)", time("--timeout"))
  .action(async (names: string[], options: Options) => {
    using store = openStore(options);
    const targets = names.map(name => parseTarget(store, name));
    const found = await interruptible(signal => store.wait(targets, { timeout: options.timeout, signal }));
    const [ready, pending] = [found.ready.map(String), found.pending.map(String)];
    if (options.json) printJson({ ready, pending });
    if (pending.length > 0) throw new Failure(`timed out waiting for: ${pending.join(", ")}`);
  });
