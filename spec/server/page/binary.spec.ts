import { expect, test } from "bun:test";
import { renameSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { compileBinary } from "../../../scripts/release/executable.ts";
import type { TargetName } from "../../../scripts/release/prebuild.ts";
import { Store } from "../../../src/index.ts";
import { targetName } from "../../../src/native/platform.ts";
import { copyPackage } from "../../support/package.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ServeProcess, TestFolder } from "../serve.ts";
import { EXECUTABLE, launch, openPage, READ } from "./browser.ts";

test.skipIf(EXECUTABLE === undefined)(
  "the binary serves its page without the package",
  async () => {
    using folder = temporaryFolder("page-binary");
    using stores = new TestFolder();
    const [source, binary] = [join(folder.path, "source"), join(folder.path, "plasmid")];
    copyPackage(source);
    symlinkSync(join(root, "node_modules"), join(source, "node_modules"));
    await compileBinary(targetName() as TargetName, source, binary);
    renameSync(source, join(folder.path, "gone"));
    const directory = stores.path;
    const tokens = join(folder.path, "tokens");
    writeFileSync(tokens, `read ${READ}\n`, { mode: 0o600 });
    const env = { PLASMID_DIRECTORY: directory, XDG_CACHE_HOME: join(folder.path, "cache") };
    const flags = ["--capacity", "16MiB", "--listen", "127.0.0.1:0", "--token-file", tokens];
    await using server = await ServeProcess.startProgram([binary], directory, flags, env);
    using store = Store.open("main", { directory });
    store.put({ greeting: "hello" }, { name: "first" });
    await using browser = await launch();
    await using opened = await openPage(browser, /http:\/\/127[\d.:]+/.exec(server.log)![0], "", READ);
    const { page, faults } = opened;
    // The charts need a script and a style sheet of another package.
    await page.locator(".uplot canvas").first().waitFor();
    expect(await page.evaluate('getComputedStyle(document.querySelector(".u-wrap")).position')).toBe("relative");
    await page.getByRole("link", { name: "Objects" }).click();
    await page.getByRole("link", { name: "first" }).click();
    await page.locator(".value", { hasText: "hello" }).waitFor();
    expect(faults).toEqual([]);
  },
  180_000,
);
