import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { temporaryFolder } from "../support/program.ts";
import { output, run, start } from "./plasmid.ts";

cleanUpAfterEach();

const ESCAPES = "\u001b]0;title\u0007\u009b31m\u202e";
const ESCAPED = "\\u001b]0;title\\u0007\\u009b31m\\u202e";

test.each([[[ESCAPES]], [["ls", `--${ESCAPES}`]]])("a usage error shows control characters as escapes", async args => {
  expect(await run(args)).toMatchObject({ code: 2, err: expect.stringContaining(ESCAPED) });
});

test("the server's warnings and log show control characters as escapes", async () => {
  using folder = temporaryFolder("escapes");
  const directory = join(folder.path, ESCAPES);
  mkdirSync(directory, { mode: 0o700 });
  const warning = join(folder.path, "warning.ts");
  writeFileSync(warning, `process.once("SIGTERM", () => process.emitWarning(${JSON.stringify(`warned ${ESCAPES}`)}));`);
  await using child = start(["serve", "main", "--capacity", "1MiB", "--directory", directory], {
    BUN_OPTIONS: `--preload=${warning}`,
  });
  let log = "";
  for await (const part of child.stderr.pipeThrough(new TextDecoderStream())) {
    if (part.includes(" ready ")) child.kill();
    log += part;
  }
  expect(log).toContain(`${ESCAPED}/serve.sock`);
  expect(log).toContain(`warned ${ESCAPED}`);
});

test("a reply from another program's socket is reported without a stack trace", async () => {
  using folder = temporaryFolder("socket");
  const unix = join(folder.path, "other.sock");
  using _ = Bun.serve({ unix, fetch: () => new Response(ESCAPES) });
  expect((await run(["nodes", "--socket", unix])).err).toMatch(/^plasmid: The reply from .* is not JSON.*\n$/);
});

test("errors show neither a password nor a token", async () => {
  using folder = temporaryFolder("secrets");
  const tokens = join(folder.path, "tokens");
  writeFileSync(tokens, "read secret€secret€secret\n");
  for (const [args, shown] of [
    [["serve", "main", "--clustr=redis://:secret @secret@host"], "--clustr=redis://:***@host"],
    [["ping", "--url", "http://me:secret/secret@localhost"], "http://me:***@localhost"],
    [["ping", "--token-file", tokens], "has a character that HTTP does not allow"],
  ] as const) {
    const { err } = await run(args);
    expect(err).toContain(shown);
    expect(err.replace(tokens, "")).not.toContain("secret");
  }
});

test("put, load and inspect name a file's real format", async () => {
  const { name } = freshStore();
  const gzip = "it is compressed with gzip. Unpack it first: gzip -dc";
  const put = await run(["put", "x", "--arrow", "--store", name], Bun.gzipSync("{}"));
  expect(put.err).toContain("is not valid Arrow: it is JSON: use --json");
  expect((await run(["inspect", "-"], Bun.gzipSync("{}"))).err).toContain(gzip);
  expect((await run(["load", "-"], '{"a": 1}')).err).toContain("it is JSON: use plasmid put --json");
});

test("put --json stores a large integer with all its digits", async () => {
  const store = freshStore();
  await output(["put", "x", "--json", "--pin", "--store", store.name], '{"id":1234567890123456789}');
  expect(await store.get("x")).toEqual({ id: 1234567890123456789n });
});
