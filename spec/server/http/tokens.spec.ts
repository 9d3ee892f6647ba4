import { expect, test } from "bun:test";
import { chmodSync, chownSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { Tokens } from "../../../src/server/http/tokens.ts";
import { temporaryFolder } from "../../support/program.ts";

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
  "a file with only a secret holds a write token, which is also the cluster's secret: %j",
  text => {
    const tokens = tokensOf(text);
    expect([tokens.accessOf(SECRET), tokens.nodeSecret, tokens.accessOf("other")]).toEqual([
      "write",
      SECRET,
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

test("the group may read a read-only token file, but nobody else may access it", () => {
  expect(tokensOf(SECRET, 0o440).accessOf(SECRET)).toBe("write");
  for (const mode of [0o444, 0o644, 0o460, 0o660, 0o602]) expect(() => tokensOf(SECRET, mode)).toThrow("defaultMode");
});

test.skipIf(!isRoot)("the group may read a writable token file only if root owns it", () => {
  expect(tokensOf(SECRET, 0o640, 0).accessOf(SECRET)).toBe("write");
  expect(() => tokensOf(SECRET, 0o640, 1000)).toThrow("chmod 600");
});
