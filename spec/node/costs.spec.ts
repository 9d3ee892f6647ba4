// Costs that only V8 has, checked without a clock. `bun perf node` measures the rest.
import { afterAll, beforeAll, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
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

test("the bundle takes one byte per character, and calls built-in modules without getters", () => {
  const text = readFileSync(join(project.path, "node_modules/plasmid-store", NODE_BUNDLE), "utf8");
  expect(text.match(/.*(?:[\u0080-\uffff]|__toESM\().*/g)).toBeNull();
});

test("a view counts towards V8's next collection, but a lease does not", async () => {
  const store = freshStore();
  store.put(new Uint8Array(4 << 20), { name: "large", pin: "name" });
  const program = `
    import { Store } from "plasmid-store";
    const store = Store.open(${JSON.stringify(store.name)}, { directory: ${JSON.stringify(directory)} });
    const held = [];
    function isCounted(read) {
      const before = process.memoryUsage().external;
      for (let i = 0; i < 4; i++) held.push(read());
      return process.memoryUsage().external - before > 2 ** 20;
    }
    gc();
    gc();
    console.log(JSON.stringify([isCounted(() => store.lease("large")), isCounted(() => store.getSync("large"))]));`;
  const { output } = await run([node, "--expose-gc", "--input-type=module", "-e", program], { cwd: project.path });
  expect(output.trim()).toBe("[false,true]");
}, 30_000);
