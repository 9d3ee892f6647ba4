// Uses the flags that this release added as a script does, and reads the version as one does.
import { Cache } from "plasmid-store/cache";

const { bin, version } = await Bun.file("node_modules/plasmid-store/package.json").json();

function run(line: string, stdin = ""): { exitCode: number; text: string } {
  const command = [process.execPath, `node_modules/plasmid-store/${bin.plasmid}`, ...line.split(" ")];
  const env = { ...process.env, PLASMID_STORE: "main" };
  const { exitCode, stdout } = Bun.spawnSync(command, { env, stdin: Buffer.from(stdin) });
  return { exitCode, text: stdout.toString().trim() };
}
const status = (line: string, stdin?: string) => console.log(`${line}: ${run(line, stdin).exitCode}`);
const output = (line: string) => console.log(`${line}: ${run(line).text}`);

console.log(`--version: ${run("--version").text === version}`);
await Bun.write("products.jsonl", '{"sku":"a","id":12345678901234567890}\n{"sku":"b"}\n');
status("put catalog products.jsonl --key sku --create --pin-name");
output("get catalog --key a");
status("get catalog --key none");
status("save main main.save --format-1");
status("destroy main");
{
  using cache = Cache.open("pages", { capacity: "1MiB", lifetime: "last-close" });
  cache.set("home", { html: "<p>" });
  output("get home --cache pages --json");
}
