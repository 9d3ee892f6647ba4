import { expect, test } from "bun:test";
import { cpSync, existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { root } from "../../scripts/paths.ts";
import { installOldPip } from "../../scripts/tools/python.ts";
import { temporaryFolder } from "../support/program.ts";

const python = (await installOldPip())!;
const CORE = "prebuilds/linux-x64/libplasmid.so";

/** A project with the parts of the npm package that the build reads. */
async function project() {
  const folder = temporaryFolder("old-pip");
  const installed = join(folder.path, "node_modules", "plasmid-store");
  cpSync(join(root, "python"), join(installed, "python"), { recursive: true });
  await Bun.write(join(installed, CORE), "core");
  const pip = [python, "-m", "pip", "install", "--no-index", "--no-deps", "--no-compile", "--target", "target"];
  return {
    ...folder,
    install: (args: string[], library = "") =>
      run([...pip, ...args], { cwd: folder.path, env: { PLASMID_LIBRARY: library } }),
    has: (file: string) => existsSync(join(folder.path, "target", "plasmid_store", file)),
  };
}

test.skipIf(python === undefined).each(["", "[arrow]"])("pip 21.2 installs python%s with its core", async extras => {
  using folder = await project();
  expect(await folder.install([`./node_modules/plasmid-store/python${extras}`])).toMatchObject({ code: 0 });
  expect(folder.has(CORE)).toBe(true);
});

test.skipIf(python === undefined)("pip 21.2 fails if the core is out of reach, unless another is named", async () => {
  using folder = await project();
  writeFileSync(join(folder.path, "requirements.txt"), "./node_modules/plasmid-store/python\n");
  const { code, output } = await folder.install(["-r", "requirements.txt"]);
  expect([code, output, folder.has("__init__.py")]).toEqual([1, expect.stringContaining("--upgrade pip"), false]);
  expect(await folder.install(["-r", "requirements.txt"], "/opt/libplasmid.so")).toMatchObject({ code: 0 });
  expect([folder.has("__init__.py"), folder.has(CORE)]).toEqual([true, false]);
});
