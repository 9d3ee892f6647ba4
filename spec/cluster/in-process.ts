/** Two nodes that run in the test's process, so that it can spy on their code. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { Log } from "../../src/server/process/log.ts";
import { type ConnectedPool, Pool } from "../../src/tasks/index.ts";
import { TestServer } from "../server/client.ts";
import { startDirectory } from "../support/directory.ts";
import { temporaryFolder } from "../support/program.ts";
import { SECRET } from "./cluster.ts";

/** The options of a task that only the second node can run. */
export const THERE = { resources: { there: 0.1 } };

/** Returns the pool of the first node. `stack` closes everything. */
export async function startTwoNodes(
  stack: AsyncDisposableStack,
  onLog?: (text: string) => void,
): Promise<ConnectedPool> {
  const { url } = stack.use(await startDirectory());
  const tokens = join(stack.use(temporaryFolder("nodes")).path, "tokens");
  writeFileSync(tokens, `write the-token-of-this-test\nnode ${SECRET}\n`, { mode: 0o600 });
  const log = new Log("text", (text, _, onWritten) => {
    onLog?.(text);
    onWritten?.();
  });
  const options = {
    cluster: url,
    listen: "127.0.0.1:0",
    "token-file": tokens,
    "restart-grace": "0",
    "scale-up-wait": "60",
    workers: "1",
    modules: [join(root, "spec", "tasks")],
  };
  const { directory } = stack.use(await TestServer.start(options, log));
  stack.use(await TestServer.start({ ...options, resources: ["there=1"] }, log));
  return stack.use(await Pool.connect("main", { directory }));
}
