import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { interpreterOf } from "../../src/native/platform.ts";
import { temporaryFolder } from "../support/program.ts";

test("interpreterOf() returns the loader of a program, and undefined for other files", () => {
  using folder = temporaryFolder("elf");
  expect(interpreterOf(process.execPath)).toMatch(/^\/lib.*\/ld-/);
  const file = join(folder.path, "file");
  expect(interpreterOf(file)).toBeUndefined();
  for (const text of ["", "#!/bin/sh\n", "\x7fELF", `\x7fELF${"\0".repeat(60)}`, `\x7fELF${"\xff".repeat(60)}`]) {
    writeFileSync(file, text, "latin1");
    expect(interpreterOf(file)).toBeUndefined();
  }
});
