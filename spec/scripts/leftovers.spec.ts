import { expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";

const FILES = 1500;

test("a shared directory is removed while another process deletes its files", async () => {
  const directory = new SharedDirectory(`plasmid-leftovers-${process.pid}`);
  for (let i = 0; i < FILES; i++) writeFileSync(join(directory.path, String(i)), "");
  const program = `
    const { rmSync } = require("node:fs");
    console.log("ready");
    for (let i = 0; i < ${FILES}; i += 2) rmSync(process.argv[1] + "/" + i, { force: true });`;
  await using child = Bun.spawn([process.execPath, "-e", program, directory.path], { stdout: "pipe" });
  await child.stdout.getReader().read();
  directory[Symbol.dispose]();
  expect(await child.exited).toBe(0);
  expect(existsSync(directory.path)).toBe(false);
});
