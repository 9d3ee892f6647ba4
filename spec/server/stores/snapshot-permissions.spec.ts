import { expect, spyOn, test } from "bun:test";
import { chmodSync, lchownSync, mkdirSync, realpathSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Log } from "../../../src/server/process/log.ts";
import { exposureOf } from "../../../src/server/process/writable-path.ts";
import { TestServer } from "../client.ts";
import { TestFolder } from "../serve.ts";

test("--snapshot refuses a file that other users can write, unless they are trusted", async () => {
  using folder = new TestFolder();
  const snapshot = join(folder.path, "snapshots");
  const run = async (trustSnapshot = false) => {
    let log = "";
    const server = await TestServer.start(
      { snapshot, "trust-snapshot": trustSnapshot },
      new Log("text", line => (log += line)),
    );
    await server[Symbol.asyncDispose]();
    return log;
  };
  await run();
  chmodSync(join(snapshot, "main.save"), 0o666);
  await expect(run()).rejects.toThrow(/other users can write \S+main\.save: run chmod.*--trust-snapshot/);
  expect(await run(true)).toContain("snapshot loaded");
});

test("the permissions of every directory and link in the file's path are checked", () => {
  using folder = new TestFolder();
  const at = (path: string) => join(realpathSync(folder.path), path);
  const modes = { safe: 0o755, group: 0o770, open: 0o777, "open/inner": 0o700, sticky: 0o1777 };
  for (const [name, mode] of Object.entries(modes)) {
    mkdirSync(at(name));
    chmodSync(at(name), mode);
    writeFileSync(at(`${name}/file`), "", { mode: 0o644 });
  }
  symlinkSync("../open/file", at("safe/to-open"));
  symlinkSync(at("safe/file"), at("open/to-safe"));
  symlinkSync(at("open/to-safe"), at("safe/through-open"));
  symlinkSync("safe", at("to-safe"));
  symlinkSync("loop", at("loop"));
  for (const path of ["safe/file", "safe/missing", "sticky/file", "to-safe/file", "loop"])
    expect([path, exposureOf(at(path))]).toEqual([path, undefined]);
  for (const [path, culprit] of Object.entries({
    "group/file": "group",
    "open/inner/file": "open",
    "sticky/missing": "sticky",
    "safe/to-open": "open",
    "safe/through-open": "open",
  }))
    expect(exposureOf(at(path))).toContain(`can write ${at(culprit)}:`);

  // Only root can give a file away. Any other user pretends to be someone else.
  const isRoot = process.geteuid!() === 0;
  if (isRoot) lchownSync(at("to-safe"), 12_345, 12_345);
  using _ = spyOn(process as { geteuid(): number }, "geteuid").mockReturnValue(isRoot ? 0 : process.geteuid!() + 1);
  expect(exposureOf(at("to-safe/file"))).toContain("belongs to another user");
});
