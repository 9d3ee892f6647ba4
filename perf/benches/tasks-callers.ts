/** Empty calls with 1 to 256 in flight, as in a server, through each way to call, on Bun and on Node.js. */
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { BenchNode } from "../cluster/nodes.ts";
import { Child } from "../run/child.ts";
import { nodeChildren } from "../run/node-child.ts";
import { against, report } from "../run/report.ts";
import type { Sweep } from "./children/node-callers.ts";

const options = { timeoutMs: 600_000 };
const peerTask = join(root, "perf/tasks/peer-task.ts");
const startNode = await nodeChildren();
await using node = await BenchNode.start("callers", "256MiB", undefined, ["--workers", "2", "--modules", root]);

for (const [runtime, start] of Object.entries({
  Bun: () => new Child("node-callers", [peerTask, node.store.name, node.directory], options),
  // A server's workers run on Bun.
  "Node.js": () => startNode("node-callers", [peerTask], options),
})) {
  await using child = start();
  for (const { callers, rates } of await child.receive<Sweep[]>()) {
    const { peers = [], ways = [] } = Object.groupBy(Object.keys(rates), name =>
      name.startsWith("piscina") ? "peers" : "ways",
    );
    for (const way of ways)
      for (const peer of peers)
        report({
          what: `${way}, ${callers} in flight, ${runtime}`,
          ...against(peer, "/s", rates[way]!, rates[peer]!),
        });
  }
}
