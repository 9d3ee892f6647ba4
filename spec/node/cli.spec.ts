/** What is special about the command line on Node.js. The stage `node` also runs all of spec/cli with it. */
import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { Transcript } from "../support/hot-program.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";

setDefaultTimeout(120_000);

const node = await installNode();
const project = temporaryFolder("node-cli");
const shared = new SharedDirectory(`plasmid-node-cli-${process.pid}`);
const script = join(project.path, "node_modules/plasmid-store/src/cli/plasmid.js");
const options = { cwd: project.path, env: { ...shared.env, PATH: "/nowhere", PLASMID_STORE: "main" } };

beforeAll(() => linkForNode(project.path));
afterAll(() => {
  project[Symbol.dispose]();
  shared[Symbol.dispose]();
});

const plasmid = (line: string) => run([node, script, ...line.split(" ")], options);

async function output(line: string): Promise<string> {
  const { code, output } = await plasmid(line);
  expect(code, output).toBe(0);
  return output;
}

test("without Bun, the commands work on a local store", async () => {
  // Large enough for the thread that limits memory.
  const records = Array.from({ length: 1000 }, (_, id) => JSON.stringify({ id, name: `item ${id}` }));
  writeFileSync(join(project.path, "items.jsonl"), records.join("\n"));
  await output("put items items.jsonl --key id --create --pin");
  writeFileSync(join(project.path, "items.csv"), "id;price\n18;2,5\n");
  await output("put items items.csv --key id --merge --columns id:number,price:number");
  expect(await output("get items --key 18 --json")).toBe('{"id":18,"price":2.5}\n');
  await output("save main.save");
  await output("destroy main");
  await output("load main.save");
  expect(await output("get items --key 17 --json")).toBe('{"id":17,"name":"item 17"}\n');
  expect(await output("ls main")).toContain("items");
  await output("rm items");
  expect(JSON.parse(await output("top --json"))).toMatchObject({ name: "main" });
  await output("destroy main");
});

test("Korean and Hong Kong files are read, and an invalid byte is refused with its line", async () => {
  const put = (encoding: string, hex: string) => {
    writeFileSync(join(project.path, "names"), Buffer.from(hex, "hex"));
    return plasmid(`put names names --lines --encoding ${encoding} --create --pin --replace`);
  };
  // Node.js's own decoders lack the syllables that Windows added to EUC-KR, and Hong Kong's additions to Big5.
  expect(await put("windows-949", "b0a10a8c630a")).toMatchObject({ code: 0, output: "" });
  expect(await output("get names --json")).toBe('["가","똠"]\n');
  expect(await put("big5-hkscs", "9def0a")).toMatchObject({ code: 0, output: "" });
  const refused = { code: 1, output: expect.stringContaining("line 2 has an invalid byte") };
  expect(await put("windows-949", "b0a10a8c0a")).toMatchObject(refused);
  expect(await output("get names --json")).toBe('["嘅"]\n');
  await output("destroy main");
});

test("an uncertain import stores nothing, and a lossy export writes nothing", async () => {
  for (const [file, text, flags, remedy] of [
    ["a.csv", "evil.example\nspam.example\n", "--as set", "--no-header"],
    ["a.tsv", 'id\tname\n1\t"Big\n2\tNail\n3\tPipe 5"\n4\tNut\n', "--key id", "--no-quotes"],
    ["a.csv", "id,name,price\n,,EUR\n1,Nut,2\n", "--as list", "--header"],
    ["a.csv", "id,name\n1,a\0\n", "--key id", "--encoding utf-8"],
    ["a.csv", "id,name\n1,a\n1,b\n", "--key id", "--allow-duplicates"],
  ] as const) {
    writeFileSync(join(project.path, file), text);
    const line = `put a ${file} ${flags} --create`;
    expect(await plasmid(line)).toMatchObject({ code: 1, output: expect.stringContaining(remedy) });
    // Without --replace, this would fail if the name were bound.
    expect(await output(`${line} ${remedy}`)).toBe("");
    await output("rm a");
  }
  writeFileSync(join(project.path, "a.csv"), "id,n\n1,NaN\n");
  await output("put a a.csv --key id --columns n:number");
  expect(await plasmid("get a -o a.json")).toMatchObject({ code: 1, output: expect.stringContaining("contains NaN") });
  await output("destroy main");
});

test("inspect reads a pipe whose writer is slow", async () => {
  const child = Bun.spawn([node, script, "inspect", "-"], { ...options, stdin: "pipe", stdout: "pipe" });
  child.stdin.write(Uint8Array.of(0x92, 1));
  await child.stdin.flush();
  await Promise.race([child.exited, Bun.sleep(1000)]);
  child.stdin.write(Uint8Array.of(2));
  await child.stdin.end();
  expect([await child.stdout.text(), await child.exited]).toEqual([expect.stringContaining("3 bytes"), 0]);
});

test("a bun whose install script has not run is ignored", async () => {
  using tools = temporaryFolder("tools");
  writeFileSync(join(tools.path, "bun"), 'echo "Error: the postinstall script was not run." >&2\nexit 1\n', {
    mode: 0o755,
  });
  symlinkSync(node, join(tools.path, "node"));
  const start = (...args: string[]) =>
    run(["/bin/sh", script, ...args], { ...options, env: { ...options.env, PATH: tools.path } });
  expect(await start("--version")).toMatchObject({ code: 0 });
  expect(await start("serve", "main")).toMatchObject({
    code: 1,
    output: expect.stringContaining("npm install bun"),
  });
});

test("serve ignores a Bun that is too old", async () => {
  using tools = temporaryFolder("tools");
  writeFileSync(join(tools.path, "bun"), "#!/bin/sh\necho 1.4.5\n", { mode: 0o755 });
  const { code, output } = await run([node, script, "serve"], {
    ...options,
    env: { ...options.env, PATH: tools.path },
  });
  expect([code, output]).toEqual([1, expect.stringContaining("npm install bun")]);
});

test("input above the memory limit ends the process with exit code 1", async () => {
  const emptyMaps = Buffer.alloc(5 + 20_000_000, 0x80);
  emptyMaps[0] = 0xdd;
  emptyMaps.writeUint32BE(emptyMaps.length - 5, 1);
  writeFileSync(join(project.path, "maps"), emptyMaps);
  const refused = { code: 1, output: expect.stringMatching(/^plasmid: maps needs more memory .*\n$/) };
  expect(await plasmid("put maps maps --encoded --create --max-expansion 1")).toMatchObject(refused);
  await output("destroy main");
});

test("without Bun, serve --help works, and serve reports what to install", async () => {
  expect(await output("--help")).toContain("plasmid serve");
  expect(await output("serve --help")).toContain("--workers");
  const refused = { code: 1, output: expect.stringMatching(/^plasmid serve needs Bun .*\n.*npm install bun\n/) };
  expect(await plasmid("--directory ls serve main")).toMatchObject(refused);
  expect((await plasmid("ping")).output).toContain("no server is listening there");
});

test.each([
  ["on the PATH", "tools"],
  ["in node_modules", "node_modules/.bin"],
])("serve replaces its process with the Bun executable %s", async (_, place) => {
  const directory = join(project.path, place);
  mkdirSync(directory);
  using _bun = { [Symbol.dispose]: () => rmSync(directory, { recursive: true }) };
  symlinkSync(process.execPath, join(directory, "bun"));
  await using server = Bun.spawn([node, script, "--json", "serve", "served", "--capacity", "4MiB"], {
    cwd: project.path,
    env: { ...options.env, PATH: join(project.path, "tools") },
    stdio: ["ignore", "pipe", "pipe"],
  });
  const log = new Transcript(server);
  await log.until(() => log.text.includes('"ready"'));
  expect(log.text).toContain(`"pid":${server.pid}`);
  expect(await output("ping")).toContain("is ready");
  server.kill("SIGINT");
  expect(await server.exited).toBe(0);
});
