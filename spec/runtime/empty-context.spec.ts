import { expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";

test("the empty context inherits no AsyncLocalStorage value from the importing code or an earlier call", () => {
  const code = `
    const storage = new (require("node:async_hooks").AsyncLocalStorage)();
    storage.enterWith("entered");
    const { findEmptyContext, inEmptyContext } = require(${JSON.stringify(join(root, "src/runtime/context/empty-context.ts"))});
    const read = () => inEmptyContext(() => storage.getStore());
    const before = read();
    await storage.run("request", findEmptyContext);
    inEmptyContext(() => storage.enterWith("earlier"));
    console.log(before, read(), storage.getStore());`;
  const { stdout, stderr } = Bun.spawnSync([process.execPath, "-e", code]);
  expect(`${stdout}${stderr}`).toBe("entered undefined entered\n");
});
