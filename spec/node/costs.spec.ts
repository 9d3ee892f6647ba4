// Costs that only V8 has, checked without a clock. `bun perf node` measures the rest.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { run } from "../../scripts/command.ts";
import { NODE_BUNDLE } from "../../scripts/node/bundle.ts";
import { installNode } from "../../scripts/node/install.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";

cleanUpAfterEach();

const project = temporaryFolder("costs");
const node = await installNode();
beforeAll(() => linkForNode(project.path), 60_000);
afterAll(() => project[Symbol.dispose]());

test("a process loads only the code that it uses, with one byte per character", async () => {
  const program = `require("plasmid-store"); console.log(JSON.stringify(Object.keys(require.cache)));`;
  const { output } = await run([node, "--input-type=commonjs", "-e", program], { cwd: project.path });
  const chunks = (JSON.parse(output) as string[]).filter(file => file.includes(dirname(NODE_BUNDLE)));
  const text = chunks.map(file => readFileSync(file, "utf8")).join("\n");
  expect(["Store", "Pool", "Cache"].filter(name => text.includes(`class ${name} `))).toEqual(["Store"]);
  expect(text.match(/[\u0080-\uffff]/g)).toBeNull();
}, 30_000);

test("no subpath loads the HTTP client or the cryptography of Node.js", async () => {
  const program = `
    for (const name of ["cache", "channel", "collections", "keyv", "snapshot", "sync", "tasks", "tensor", "unstorage"])
      require("plasmid-store/" + name);
    console.log(process.moduleLoadList.filter(name => /undici|^NativeModule crypto$/.test(name)).join());`;
  writeFileSync(join(project.path, "all.cjs"), program);
  expect(await run([node, "all.cjs"], { cwd: project.path })).toMatchObject({ code: 0, output: "\n" });
}, 30_000);

test("views count towards V8's next collection only if Plasmid may not force one", async () => {
  const store = freshStore();
  store.put(new Uint8Array(4 << 20), { name: "large", pin: "name" });
  const program = `
    import { Store } from "plasmid-store";
    const [store, never] = ["auto", "never"].map(gc =>
      Store.open(${JSON.stringify(store.name)}, { directory: ${JSON.stringify(directory)}, gc }));
    const held = [];
    function isCounted(read) {
      const before = process.memoryUsage().external;
      for (let i = 0; i < 4; i++) held.push(read());
      return process.memoryUsage().external - before > 2 ** 20;
    }
    gc();
    gc();
    console.log(JSON.stringify([() => store.lease("large"), () => store.getSync("large"), () => never.getSync("large")].map(isCounted)));`;
  const { output } = await run([node, "--expose-gc", "--input-type=module", "-e", program], { cwd: project.path });
  expect(output.trim()).toBe("[false,false,true]");
}, 30_000);
