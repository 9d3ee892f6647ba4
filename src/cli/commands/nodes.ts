import { printable } from "../../base/text/printable.ts";
import type { DeadNode } from "../../cluster/directory/membership-log.ts";
import type { NodeInfo } from "../../store/cluster-client/local-server.ts";
import { type ClusterOptions, clusterCommand, formatNodes, serverOf } from "../shared/cluster-server.ts";
import { print, printJson } from "../shared/output.ts";

export const nodes = clusterCommand("nodes", {
  usage: "[OPTION...]",
  summary: "list the nodes of the cluster",
  about:
    "Lists the live nodes in the local server's cluster with the workers and resources in use, and then those that " +
    "have died in the last hour. An asterisk marks this machine. The column CODE appears if a " +
    "node runs an executable, or has refused tasks because it lacks their code.",
  examples: ["plasmid nodes", "plasmid nodes --json | jq -r .address"],
}).action(async (options: ClusterOptions) => {
  type Reply = { nodes: NodeInfo[]; deadNodes?: DeadNode[] };
  const { nodes: found, deadNodes = [] } = await serverOf(options).request<Reply>("GET", "/v1/cluster");
  if (options.json) for (const node of found) printJson(node);
  else print(formatNodes(found));
  for (const { name, address, diedAt } of options.json ? [] : deadNodes)
    print(printable(`Node ${name} (${address}) died at ${new Date(diedAt).toISOString()}.`));
});
