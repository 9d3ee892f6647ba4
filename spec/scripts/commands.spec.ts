import { describe, expect, test } from "bun:test";
import { chmodSync, existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { root } from "../../scripts/paths.ts";
import { temporaryTree } from "./tree.ts";

/** Runs a command that uses Redis as root would, with nothing on the PATH but an apt-get that installs nothing. */
async function command(args: string[], { before = "", env = {} } = {}) {
  using tree = temporaryTree({
    "apt-get": '#!/bin/sh\necho "$@" >> "$0.log"\n',
    "command.ts": `import { runCommand } from "${root}/scripts/test/steps.ts";
      process.getuid = () => 0;
      delete process.env.PLASMID_TEST_DIRECTORY;
      ${before}
      await runCommand("spec", ["redis-server"], async () => console.log("the steps ran"));`,
  });
  chmodSync(join(tree.path, "apt-get"), 0o700);
  const result = await run([process.execPath, join(tree.path, "command.ts"), ...args], {
    env: { ...env, PATH: tree.path },
  });
  const log = join(tree.path, "apt-get.log");
  return { ...result, apt: existsSync(log) ? readFileSync(log, "utf8") : "" };
}

describe("a test command", () => {
  test("installs nothing unasked, and its summary says how to get a missing program", async () => {
    const { output, ...result } = await command([]);
    expect(result).toMatchObject({ code: 0, apt: "" });
    expect(output).toMatch(/the steps ran.*tests of clusters are skipped.*apt-get install redis-server\n2 passed/s);
  });

  test("with --install fails if a Debian package is still missing", async () => {
    const { code, output, apt } = await command(["--install"]);
    expect(apt).toMatch(/^install .* redis-server$/m);
    expect(output).toContain("packages are missing: redis-server");
    expect(output).not.toContain("the steps ran");
    expect(code).toBe(1);
  });

  test.each([
    ["Linux", { before: 'Object.defineProperty(process, "platform", { value: "darwin" });' }],
    ["shared memory", { env: { PLASMID_TEST_ROOT: "/nowhere" } }],
  ])("says that it needs %s", async (what, options) => {
    const { code, output } = await command([], options);
    expect(output).toStartWith(`This command needs ${what},`);
    expect(code).toBe(1);
  });
});

test("bun test builds the core first, and gives each file the runner's timeout unless it has its own", async () => {
  const spec = `import { expect, test } from "bun:test";
    test("finds the core", async () => expect(await Bun.file("core").text()).toBe("--core"));
    test("hangs", () => new Promise(() => {}));`;
  const copy = (path: string) => ({ [path]: readFileSync(join(root, path), "utf8") });
  using tree = temporaryTree({
    ...copy("bunfig.toml"),
    ...copy("scripts/test/bun-test-preload.ts"),
    "scripts/test/preload.ts": "",
    "scripts/test/environment.ts": "export const TEST_TIMEOUT_MS = 21;",
    "scripts/build/main.ts": 'await Bun.write("core", process.argv[2]);',
    "spec/a.spec.ts": spec,
    "spec/b.spec.ts": spec,
  });
  const bunTest = async (...args: string[]) =>
    (await run(["env", "-u", "PLASMID_TEST_CODE", process.execPath, "test", ...args], { cwd: tree.path })).output;
  expect(await bunTest("-t", "core", "--timeout=60000")).toContain(" 2 pass");
  expect((await bunTest("-t", "hangs")).match(/timed out after 21ms/g)).toHaveLength(2);
  expect((await bunTest("-t", "hangs", "--timeout", "22")).match(/timed out after 22ms/g)).toHaveLength(2);
});
