// Places an actor on another node. REDIS_URL is the cluster directory.
import { rmSync, writeFileSync } from "node:fs";
import { Store } from "plasmid-store";
import { connect } from "plasmid-store/cluster";
import { Actor, actor, isWorker, Pool, taskContext } from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);

const Model = actor(
  import.meta,
  "Model",
  class {
    place() {
      const { node, attempt, resources } = taskContext()!;
      return { node, attempt, resources };
    }
    fail() {
      throw new RangeError("no");
    }
  },
);

async function serve(...flags: string[]): Promise<Bun.Subprocess> {
  const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
  flags.push(..."--capacity 16MiB --listen 127.0.0.1:0 --token-file tokens --workers 0-1 --modules .".split(" "));
  flags.push("--node-timeout", "60", "--cluster", process.env.REDIS_URL!);
  const command = [process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, "serve", "main", ...flags];
  const server = Bun.spawn(command, { stderr: "pipe" });
  let log = "";
  for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
    log += part;
    if (log.includes(" ready ")) break;
  }
  return server;
}

if (!isWorker) {
  writeFileSync("tokens", "write only-known-in-this-test\n", { mode: 0o600 });
  const directory = `${process.env.PLASMID_DIRECTORY}-far`;
  await using far = await serve("--node-name", "far", "--directory", directory, "--resources", "gpu=1");
  await using home = await serve("--node-name", "home");
  {
    using node = await connect("main", { directory, lockTimeout: "1m", fullTimeout: "1s" });
    using weights = node.store.put([1, 2]);
    say("get", await node.get(weights, { timeout: "1m" }));

    await using pool = await Pool.connect("main");
    const near = pool.store.parse(String(weights));
    await using model = await Model.create({ name: "model", cpus: 1, resources: { gpu: 1 }, near });
    say("place", await model.place());
    say("error", await model.fail().catch(error => [error.name, error.node]));
    for (const info of await Actor.list()) say("listed", [info.name, info.node]);
  }
  for (const server of [home, far]) server.kill("SIGTERM");
  say("exit", [await home.exited, await far.exited]);
  Store.destroy("main");
  rmSync(directory, { recursive: true });
}
