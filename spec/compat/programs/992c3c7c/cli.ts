// Uses the commands and flags that this release added, as a script does.
import { Store } from "plasmid-store";
import { Cache } from "plasmid-store/cache";
import { Channel } from "plasmid-store/channel";
import { Counter } from "plasmid-store/sync";

const { bin } = await Bun.file("node_modules/plasmid-store/package.json").json();

function run(line: string, stdin = ""): { exitCode: number; text: string } {
  const command = [process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, ...line.split(" ")];
  const env = { ...process.env, PLASMID_STORE: "main" };
  const { exitCode, stdout } = Bun.spawnSync(command, { env, stdin: Buffer.from(stdin) });
  return { exitCode, text: stdout.toString().trim() };
}
const status = (line: string, stdin?: string) => console.log(`${line}: ${run(line, stdin).exitCode}`);
const output = (line: string) => console.log(`${line}: ${run(line).text}`);
const keys = (line: string) => {
  const [first] = run(line).text.split("\n");
  console.log(`keys ${line}: ${Object.keys(JSON.parse(first!)).sort().join(" ")}`);
};

keys("--version --json");
{
  using store = Store.open("main", { capacity: "4MiB" });
  new Counter(store, "hits").add(3);
  using jobs = Channel.open<string>(store, "jobs");
  await jobs.send("bad");
  for await (const job of jobs.leased({ maxAttempts: 1, deadLetter: "failed" })) {
    job.retry({ error: "no address" });
    break;
  }
}
await Bun.write("sales.jsonl", '[["DE",2024],1]\n[["DE",2025],2]\n');
await Bun.write("changes.jsonl", '[["AT",2025],3]\n');
status("put sales sales.jsonl --as map --sorted --pin-name");
status("put sales changes.jsonl --as map --merge");
status('rm sales --key ["DE",2024]');
status("save main main.save");
status("destroy main");
status("load main.save --once");
status("get sales -o saved.jsonl");
console.log((await Bun.file("saved.jsonl").text()).trim());
output("get hits");
keys("channels main --json");
keys("channels main failed --json --state ready --limit 1");
status("channels main failed --requeue --to jobs");
status("channels main jobs --purge");
status("destroy main");
{
  using cache = Cache.open("pages", { capacity: "1MiB", lifetime: "last-close" });
  cache.namespace("users").set("1", "Ada");
  keys("ls --cache pages --namespace users --json");
  status("rm 1 --cache pages --namespace users");
  console.log(`removed: ${!cache.namespace("users").has("1")}`);
}
