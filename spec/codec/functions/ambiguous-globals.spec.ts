import { expect, test } from "bun:test";
import { runText } from "../../support/program.ts";

/** Returns the messages with which these functions are refused. */
async function refusalsOf(imports: string, functions: string): Promise<string[]> {
  const { stdout, code } = await runText(`${imports}
    import { capture, encode } from "plasmid-store/codec";
    for (const fn of [${functions}])
      try { encode(fn, { code: true }); } catch (error) { console.log(error.code, error.message); }`);
  expect(code).toBe(0);
  return stdout.split("\n").filter(line => line !== "");
}

test.each([
  ['import crypto from "node:crypto";', 'function hash() { return crypto.createHash("md5") }'],
  ['import * as crypto from "crypto";', "function hash() { crypto.randomUUID(); return { ...crypto } }"],
  ['import crypto from "node:crypto";', 'class hash { of() { return { of:crypto["createHash"] } } }'],
])("a module that would become the global of its name is refused: %s %s", async (imports, functions) => {
  expect(await refusalsOf(imports, functions)).toEqual([
    expect.stringMatching(/^ERR_PLASMID_ENCODE .*function hash .* capture\(fn, \(\) => \(\{ crypto \}\)\)/),
  ]);
});

test("a function is accepted if the name is captured, or if the global does the same", async () => {
  const imports = `import crypto from "node:crypto"; import console from "node:console"; import process from "node:process";
    globalThis.path = process.getBuiltinModule("node:path"); // as with the flag -e`;
  const functions = `capture(() => crypto.createHash("md5"), () => ({ crypto })),
    () => [console, process, path],
    () => [crypto.randomUUID(), crypto?.subtle, globalThis.crypto, import("node:crypto")],
    () => ({ crypto: crypto.randomUUID(), text: "no crypto here" }),
    crypto => crypto.createHash("md5")`;
  expect(await refusalsOf(imports, functions)).toEqual([]);
});
