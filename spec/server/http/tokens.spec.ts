import { expect, test } from "bun:test";
import { chmodSync, chownSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Store } from "../../../src/index.ts";
import { Tokens } from "../../../src/server/http/tokens.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

const SECRET = "6f1d2c9a0b7e4d3591c8e2f7a64b0d13";
const isRoot = process.getuid!() === 0;

function tokensOf(text: string, mode = 0o600, owner?: number): Tokens {
  using folder = temporaryFolder("tokens");
  const file = join(folder.path, "tokens");
  writeFileSync(file, text);
  chmodSync(file, mode);
  if (owner !== undefined) chownSync(file, owner, owner);
  return new Tokens(file);
}

test.each([SECRET, `${SECRET}\n`, `\ufeff${SECRET}\r\n`, `# rotated monthly\n\n  ${SECRET} \n`])(
  "a file with only a secret holds a write token, and no secret for a cluster: %j",
  text => {
    const tokens = tokensOf(text);
    expect([tokens.accessOf(SECRET), tokens.nodeSecret, tokens.accessOf("other")]).toEqual([
      "write",
      undefined,
      undefined,
    ]);
  },
);

test.each([
  ["too-short\n", "tokens:1"],
  [`raed ${SECRET}\n`, "tokens:1"],
  [`read ${SECRET}\n\n${SECRET}0\n`, "tokens:3"],
  // `openssl rand -base64 64` wraps its output.
  [`${SECRET}\n${SECRET}==\n`, "tokens:1"],
])("a malformed file grants nothing: %j", (text, line) => {
  expect(() => tokensOf(text)).toThrow(line);
});

test.each(["read", "write"])("a node secret that is also a %s token is refused", kind => {
  expect(() => tokensOf(`node ${SECRET}\n${kind} ${SECRET}\n`)).toThrow("is also a token");
});

test("a node does not start with a write token in place of its secret, and creates no store", async () => {
  using stores = new TestFolder();
  const file = join(stores.path, "tokens");
  writeFileSync(file, `write ${SECRET}\n`, { mode: 0o600 });
  const flags = ["--listen", "127.0.0.1:0", "--token-file", file, "--cluster", `redis+unix://${stores.path}/none`];
  await using server = await ServeProcess.start(stores.path, flags);
  expect([await server.child.exited, server.log]).toEqual([2, expect.stringContaining('add a line "node SECRET"')]);
  expect(Store.list({ directory: stores.path })).toEqual([]);
});

test("the group may read a read-only token file, but nobody else may access it", () => {
  expect(tokensOf(SECRET, 0o440).accessOf(SECRET)).toBe("write");
  for (const mode of [0o444, 0o644, 0o460, 0o660, 0o602]) expect(() => tokensOf(SECRET, mode)).toThrow("defaultMode");
});

test.skipIf(!isRoot)("the group may read a writable token file only if root owns it", () => {
  expect(tokensOf(SECRET, 0o640, 0).accessOf(SECRET)).toBe("write");
  expect(() => tokensOf(SECRET, 0o640, 1000)).toThrow("chmod 600");
});
