// Lists the resources and workers of a node. REDIS_URL is the cluster directory.
import { writeFileSync } from "node:fs";
import { Store } from "plasmid-store";
import { connect } from "plasmid-store/cluster";
import { actor, isWorker, Pool } from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);

const Model = actor(
  import.meta,
  "Model",
  class {
    ping() {
      return "pong";
    }
  },
);

if (!isWorker) {
  writeFileSync("tokens", "write only-known-in-this-test\n", { mode: 0o600 });
  const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
  const flags = "--capacity 16MiB --listen 127.0.0.1:0 --token-file tokens --workers 0-1 --modules .".split(" ");
  flags.push("--resources", "gpu=2", "--node-timeout", "60", "--cluster", process.env.REDIS_URL!);
  const command = [process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, "serve", "main", ...flags];
  await using server = Bun.spawn(command, { stderr: "pipe" });
  let log = "";
  for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
    log += part;
    if (log.includes(" ready ")) break;
  }
  {
    using node = await connect("main");
    await using _pool = await Pool.connect("main");
    await using model = await Model.create({ cpus: 0, resources: { gpu: 1 } });
    say("actor", await model.ping());
    // What is in use is as old as the node's last heartbeat.
    for (const { resources, workers } of await node.nodes())
      for (const { used, total } of [resources!.gpu!, workers!]) say("node", [typeof used, total]);
  }
  server.kill("SIGTERM");
  say("exit", await server.exited);
  Store.destroy("main");
}
