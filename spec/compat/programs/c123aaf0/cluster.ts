// Uses a node of a cluster. REDIS_URL is the cluster directory.
import { writeFileSync } from "node:fs";
import { Store } from "plasmid-store";
import { connect, NodeConnection } from "plasmid-store/cluster";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();
writeFileSync("tokens", "write only-known-in-this-test\n", { mode: 0o600 });
const flags = "--capacity 16MiB --listen 127.0.0.1:0 --token-file tokens --cluster-name compat --node-name one".split(
  " ",
);
await using server = Bun.spawn(
  [
    process.execPath,
    `node_modules/plasmid-store/${bin.plasmid}`,
    "serve",
    "main",
    ...flags,
    "--cluster",
    process.env.REDIS_URL!,
  ],
  { stderr: "pipe" },
);
let log = "";
for await (const part of server.stderr.pipeThrough(new TextDecoderStream()).values({ preventCancel: true })) {
  log += part;
  if (log.includes(" ready ")) break;
}

const node = await connect("main");
const ref = node.store.put("hello", { name: "greeting", pin: true, anywhere: true });
node.prefetch([ref]);
say("get", [node instanceof NodeConnection, await node.get(ref), await node.get(["greeting"], { anywhere: true })]);
const [self] = await node.nodes();
keys("node", self!);
say("nodes", [self!.name, self!.isSelf, self!.capacity, (await node.locations(ref)).map(({ name }) => name)]);
node.close();

server.kill("SIGTERM");
say("exit", await server.exited);
Store.destroy("main");
