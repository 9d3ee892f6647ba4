// Canary: if this fails, `bun --hot` reloads modules differently in this Bun. Review hot-reload.ts and reloads.ts in
// src/runtime.

import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { outputOf } from "../support/child-output.ts";

test("a hot reload keeps globalThis but recreates classes, even those of unchanged modules", async () => {
  const directory = mkdtempSync(join(tmpdir(), "plasmid-hot-"));
  const workaround = JSON.stringify(require.resolve("../../src/runtime/modules/hot-reload.ts"));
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
    const child = Bun.spawn(command, { cwd: directory, stderr: "inherit" });
    expect((await outputOf(child, 20_000)).stdout).toBe("[false,true,false]\n");
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}, 30_000);

test("a hot reload empties require.cache, which has the entry point only after its top-level code", async () => {
  const directory = mkdtempSync(join(tmpdir(), "plasmid-hot-"));
  writeFileSync(
    join(directory, "main.ts"),
    `import { writeFileSync } from "node:fs";
    import { Module } from "node:module";
    require.cache.marker = new Module("marker");
    await Bun.sleep(1);
    console.log(Bun.main in require.cache);
    setTimeout(() => {
      console.log(Bun.main in require.cache, "marker" in require.cache);
      setInterval(() => writeFileSync(import.meta.path, "export {};"), 200);
      setInterval(() => "marker" in require.cache || process.exit(0), 5);
    }, 1);`,
  );
  try {
    const command = [process.execPath, "--hot", "--no-clear-screen", "main.ts"];
    const child = Bun.spawn(command, { cwd: directory, stderr: "pipe" });
    expect([(await outputOf(child, 20_000)).stdout, await child.exited]).toEqual(["false\ntrue true\n", 0]);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}, 30_000);
