import { isRefText } from "../../object/ref.ts";
import type { NodeInfo } from "../../store/cluster-client/local-server.ts";
import { type ClusterOptions, clusterCommand, formatNodes, serverOf } from "../shared/cluster-server.ts";
import { Failure, UsageError } from "../shared/command.ts";
import { print, printJson } from "../shared/output.ts";

export const locate = clusterCommand("locate", {
  usage: "REF",
  summary: "show which nodes have an object",
  about:
    "Shows the nodes that hold an object, starting with its home node. REF is a string returned by " +
    "`ref.export()`.",
  examples: ["plasmid locate plasmid:0123456789abcdef0123456789abcdef@17/fedcba9876543210"],
})
  .argument("<ref>")
  .action(async (ref: string, options: ClusterOptions) => {
    if (!isRefText(ref)) throw new UsageError(`"${ref}" is not a ref: pass the string returned by ref.export()`);
    const found = await serverOf(options).request<NodeInfo[]>(
      "GET",
      `/v1/cluster/objects?ref=${encodeURIComponent(ref)}`,
    );
    if (options.json) for (const node of found) printJson(node);
    else if (found.length > 0) print(formatNodes(found));
    else throw new Failure("no live node has the object");
  });
