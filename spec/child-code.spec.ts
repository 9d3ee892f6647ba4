// Under the runner, child processes load a bundle. Run alone, this spec shows that the sources behave the same.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../scripts/paths.ts";
import { runText } from "./support/program.ts";

test("a child process loads the runner's bundle if there is one, and its stack traces point to the sources", async () => {
  const { stdout } = await runText(`
    import { encode } from "plasmid-store/codec";
    console.log(Object.keys(require.cache).some(path => path.includes("/build/child-code-")));
    encode({ get trace() { console.log(new Error().stack); } });`);
  expect(stdout).toStartWith(`${Boolean(process.env.PLASMID_TEST_CODE)}\n`);
  const [, file, line] = /\((\S*src\/codec\/encoder\.ts):(\d+)/.exec(stdout)!;
  expect(file).toBe(join(root, "src", "codec", "encoder.ts"));
  expect(readFileSync(file!, "utf8").split("\n")[Number(line) - 1]).toMatch(/this\.#?\w+\(/);
});
