// Canary: if this fails, `bun --hot` reloads modules differently in this Bun. Review src/engine/hot-reload.ts.

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

test("a hot reload keeps globalThis but recreates classes, even those of unchanged modules", async () => {
  const directory = mkdtempSync(join(tmpdir(), "plasmid-hot-"));
  const workaround = JSON.stringify(require.resolve("../../src/engine/hot-reload.ts"));
  writeFileSync(
    join(directory, "thing.ts"),
    `import { markClass } from ${workaround};
    export class Thing {}
    markClass(Thing.prototype, "Thing");`,
  );
  writeFileSync(
    join(directory, "main.ts"),
    `import { appendFileSync } from "node:fs";
    import { isOfClass, isOfOtherCopy } from ${workaround};
    import { Thing } from "./thing.ts";
    const { thing } = globalThis;
    if (thing === undefined) {
      globalThis.thing = new Thing();
      setInterval(() => appendFileSync(import.meta.path, "\\n"), 200);
    } else {
      const checks = [thing instanceof Thing, isOfClass(thing, Thing.prototype), isOfOtherCopy(thing, Thing.prototype)];
      console.log(JSON.stringify(checks));
      process.exit(0);
    }`,
  );
  try {
    const command = [process.execPath, "--hot", "--no-clear-screen", "main.ts"];
    const child = Bun.spawn(command, { cwd: directory, stderr: "inherit", timeout: 20_000 });
    expect(await child.stdout.text()).toBe("[false,true,false]\n");
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}, 30_000);
