import type { NodeInfo } from "../../store/cluster-client/local-server.ts";
import { type ClusterOptions, clusterCommand, formatNodes, serverOf } from "../shared/cluster-server.ts";
import { print, printJson } from "../shared/output.ts";

export const nodes = clusterCommand("nodes", {
  usage: "[OPTION...]",
  summary: "list the nodes of the cluster",
  about:
    "Lists the live nodes in the local server's cluster. An asterisk marks this machine. The column CODE appears if a " +
    "node runs an executable, or has refused tasks because it lacks their code.",
  examples: ["plasmid nodes", "plasmid nodes --json | jq -r .address"],
}).action(async (options: ClusterOptions) => {
  const { nodes: found } = await serverOf(options).request<{ nodes: NodeInfo[] }>("GET", "/v1/cluster");
  if (options.json) for (const node of found) printJson(node);
  else print(formatNodes(found));
});
