import { expect, test } from "bun:test";
import { runText } from "../../support/program.ts";

/** Returns the warnings of a program that encodes these functions. */
async function warningsOf(imports: string, functions: string): Promise<string[]> {
  const { stdout, code } = await runText(`${imports}
    import { capture, encode } from "plasmid-store/codec";
    process.on("warning", warning => console.log(warning.code, warning.message));
    for (const fn of [${functions}]) encode(fn, { code: true });`);
  expect(code).toBe(0);
  return stdout.split("\n").filter(line => line !== "");
}

test.each([
  [
    'import crypto from "node:crypto";',
    'function hash() { return crypto.createHash("md5") }, () => crypto.randomBytes(1)',
  ],
  ['import * as crypto from "crypto";', "function hash() { crypto.randomUUID(); return { ...crypto } }"],
  ['import crypto from "node:crypto";', 'class hash { of() { return { of:crypto["createHash"] } } }'],
])("a module that would become the global of its name causes one warning: %s %s", async (imports, functions) => {
  expect(await warningsOf(imports, functions)).toEqual([
    expect.stringMatching(/^PLASMID_AMBIGUOUS_GLOBAL The function hash .* capture\(fn, \(\) => \(\{ crypto \}\)\)/),
  ]);
});

test("there is no warning if the name is captured, or if the global does the same", async () => {
  const imports = `import crypto from "node:crypto"; import console from "node:console"; import process from "node:process";
    globalThis.path = process.getBuiltinModule("node:path"); // as with the flag -e`;
  const functions = `capture(() => crypto.createHash("md5"), () => ({ crypto })),
    () => [console, process, path],
    () => [crypto.randomUUID(), crypto?.subtle, globalThis.crypto, import("node:crypto")],
    crypto => crypto.createHash("md5")`;
  expect(await warningsOf(imports, functions)).toEqual([]);
});
