/** The README's two commands, in a fresh clone, with the latest npm, no install scripts and no Bun. */
import { afterAll, beforeAll, expect, test } from "bun:test";
import { cpSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../scripts/command.ts";
import { installNode } from "../scripts/node/install.ts";
import { root } from "../scripts/paths.ts";
import { OLDEST_BUN } from "../src/runtime/process/process.ts";
import { temporaryFolder } from "./support/program.ts";
import { environmentWithoutBun } from "./support/without-bun.ts";

const TIMEOUT_MS = 600_000;

const folder = temporaryFolder("first-run");
const clone = join(folder.path, "clone");
let env: Record<string, string | undefined>;

beforeAll(async () => {
  const { output } = await run(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]);
  for (const file of output.split("\0"))
    if (file !== "" && existsSync(join(root, file))) cpSync(join(root, file), join(clone, file));
  const ofThisRun = Object.keys(process.env).filter(name => /^PLASMID_(?!TEST_ROOT$)/.test(name));
  env = {
    ...Object.fromEntries(ofThisRun.map(name => [name, undefined])),
    ...(await environmentWithoutBun(await installNode(), folder.path)),
    npm_config_ignore_scripts: "true",
  };
}, TIMEOUT_MS);
afterAll(() => folder[Symbol.dispose](), TIMEOUT_MS);

/** Runs a command that the README shows. */
function runFromReadme(command: string, ...args: string[]): Promise<{ code: number; output: string }> {
  expect(readFileSync(join(root, "README.md"), "utf8")).toContain(`\n${command} `);
  return run([...command.split(" "), ...args], { cwd: clone, env });
}

test(
  "npm run demo sets up and runs the main job, also after npx has cached a Bun without its install script",
  async () => {
    const attempt = await run(["npx", "-y", `bun@${OLDEST_BUN}`, "run", "demo"], { cwd: clone, env });
    expect(attempt.output).toContain("postinstall script was not run");
    const { code, output } = await runFromReadme("npm run demo");
    expect(code, output).toBe(0);
    expect(output).toContain("read in place by 5 others");
  },
  TIMEOUT_MS,
);

test(
  "npm test runs specs, and passes its arguments on",
  async () => {
    // CI has already run it without a filter.
    const { code, output } = await runFromReadme("npm test", "--", "spec/store/put-get.spec.ts");
    expect(code, output).toBe(0);
    expect(output).toMatch(/put-get\.spec\.ts: \d+ passed/);
  },
  TIMEOUT_MS,
);
