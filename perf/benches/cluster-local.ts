/**
 * Measures whether joining a cluster slows down local calls. It compares puts on a cluster node with puts on a
 * standalone server's store. It also compares gets of an object already fetched from another node with gets of a local
 * object.
 */
import { BenchCluster, BenchNode, refOn } from "../cluster/nodes.ts";
import { times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { inRounds } from "../run/rounds.ts";
import { exactly, quotients, sampleOf } from "../stats/sample.ts";

const IDLE_MS = 5000;

await using cluster = await BenchCluster.start(2, "64MiB");
const { directory } = cluster;
const [home, node] = cluster.nodes as [BenchNode, BenchNode];
await reportGets();
await reportPuts();

async function reportGets(): Promise<void> {
  const value = { id: 1, name: "a" };
  const { store } = node;
  using original = home.store.put(value);
  const arrived = refOn(original, store);
  const local = store.put(value);
  await store.get(arrived);
  const repeat = (ref: typeof local) => async (count: number) => {
    for (let i = 0; i < count; i++) await store.get(ref);
  };
  const ns = await inRounds({ arrived: repeat(arrived), local: repeat(local) }, times(200));
  const ratio = sampleOf(quotients(ns.local, ns.arrived));
  report({
    what: "get of an object that has arrived from another node",
    unit: "ns",
    measured: sampleOf(ns.arrived),
    limit: { what: "get of a local object", measured: sampleOf(ns.local) },
    ratio,
  });
}

/**
 * Measures puts on two stores, only one of which is in the cluster. They swap roles halfway through, because even
 * identical stores differ in speed by more than the effect being measured.
 */
async function reportPuts(): Promise<void> {
  await using other = await BenchNode.start("alone", "64MiB");
  const put = (store: BenchNode["store"]) => (count: number) => {
    for (let i = 0; i < count; i++) store.put(i);
  };
  const measure = () => inRounds({ node: put(node.store), other: put(other.store) }, times(200));
  const before = await directoryCommandRate(() => Bun.sleep(IDLE_MS));
  let first: Awaited<ReturnType<typeof measure>> | undefined;
  const during = await directoryCommandRate(async () => {
    // As long as the idle window, so that both hold the same number of periodic commands.
    for (const end = performance.now() + IDLE_MS; performance.now() < end;) first = await measure();
  });
  await node.serve();
  await other.serve(directory);
  const second = await measure();
  const others = quotients(second.node, second.other);
  const ratio = sampleOf(quotients(first!.other, first!.node).map((one, i) => Math.sqrt(one * others[i]!)));
  report({
    what: "put on a node of a cluster",
    unit: "ns",
    measured: sampleOf([...first!.node, ...second.other]),
    limit: { what: "without a cluster", measured: sampleOf([...first!.other, ...second.node]) },
    ratio,
  });
  report({
    what: "directory commands per second during these puts",
    unit: "commands",
    measured: exactly(during),
    limit: { what: "without puts", measured: exactly(before) },
    // The periodic commands vary this much. One command per put would be thousands of times more.
  });
}

/** The commands per second that the cluster directory receives while `work` runs. */
async function directoryCommandRate(work: () => Promise<void>): Promise<number> {
  const client = new Bun.RedisClient(directory.url);
  const commands = async () =>
    Number(/total_commands_processed:(\d+)/.exec(String(await client.send("INFO", ["stats"])))![1]);
  const [start, first] = [performance.now(), await commands()];
  await work();
  const count = (await commands()) - first - 1;
  client.close();
  return (count / (performance.now() - start)) * 1000;
}
