import { expect } from "bun:test";
import { cpSync, mkdirSync } from "node:fs";
import { join } from "node:path";
import { version } from "../../package.json";
import { builtLibrary, root } from "../../scripts/paths.ts";
import { packagedName } from "../../src/native/platform.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { python, pythonTest } from "./python.ts";

cleanUpAfterEach();

const host = packagedName();

/** Runs a command, and returns its exit code and output. */
function run(command: string[], cwd: string, env: Record<string, string> = {}) {
  const { exitCode, stdout, stderr } = Bun.spawnSync(command, {
    cwd,
    env: { ...process.env, PLASMID_DIRECTORY: directory, ...env },
  });
  return { code: exitCode, output: stdout.toString() + stderr.toString() };
}

const hasPip = python !== undefined && run([python, "-m", "pip", "--version"], "/").code === 0;

pythonTest.skipIf(!hasPip)(
  "pip installs the package and its core without network access",
  () => {
    using folder = temporaryFolder("pip");
    const checkout = join(folder.path, "checkout");
    const target = join(folder.path, "target");
    const core = join(checkout, "prebuilds", host);
    mkdirSync(core, { recursive: true });
    cpSync(builtLibrary("release"), join(core, "libplasmid.so"));
    cpSync(join(root, "python"), join(checkout, "python"), { recursive: true });
    const install = [python!, "-m", "pip", "install", "--no-index", "--no-deps", "--no-compile", "--target", target];
    const installed = { code: 0, output: expect.stringContaining(`Successfully installed plasmid-store-${version}`) };
    expect(run([...install, "--no-build-isolation", "./python"], checkout)).toEqual(installed);
    expect(run([...install, "--upgrade", "./python"], checkout)).toEqual(installed);

    const store = freshStore();
    store.put(new Float64Array(10_000).fill(1), { name: "x", pin: true });
    const program = `
import plasmid_store
from plasmid_store._library import library_path
print(plasmid_store.Store.open("${store.name}").get("x").sum(), library_path())`;
    const library = join(target, "plasmid_store", "prebuilds", host, "libplasmid.so");
    expect(run([python!, "-c", program], "/", { PYTHONPATH: target })).toEqual({
      code: 0,
      output: `10000.0 ${library}\n`,
    });

    const missing = run([python!, "-c", "import plasmid_store"], "/", {
      PYTHONPATH: target,
      PLASMID_LIBRARY: "/none.so",
    });
    expect(missing.output).toContain("PlatformError: The built library for");
    expect(missing.output).toContain("/none.so does not exist");
  },
  60_000,
);

pythonTest("the build hooks take the keyword arguments of PEP 517 and PEP 660", () => {
  using folder = temporaryFolder("hooks");
  const program = `
import backend, sys
wheel = dict(wheel_directory=sys.argv[1], config_settings=None, metadata_directory=None)
print(backend.build_wheel(**wheel), backend.build_editable(**wheel))
print(backend.build_sdist(sdist_directory=sys.argv[1], config_settings=None))`;
  const wheel = `plasmid_store-${version}-py3-none-any.whl`;
  expect(run([python!, "-B", "-c", program, folder.path], join(root, "python"))).toEqual({
    code: 0,
    output: `${wheel} ${wheel}\nplasmid_store-${version}.tar.gz\n`,
  });
});
