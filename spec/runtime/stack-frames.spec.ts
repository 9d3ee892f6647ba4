// Canaries: if one fails, this Bun's stack traces have changed. Review src/runtime/context/call-site.ts.

import { afterAll, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { callSite, NEXT_MODULE } from "../../src/runtime/context/call-site.ts";

const directory = realpathSync(mkdtempSync(join(tmpdir(), "plasmid-frames-")));
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function writeModule(name: string, source: string): string {
  const path = join(directory, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, source);
  return path;
}

test("the top-level frame of an imported module is recognized", async () => {
  const source = JSON.stringify(require.resolve("../../src/runtime/context/call-site.ts"));
  const path = writeModule("imported.mjs", `import { callSite } from ${source};\nexport const site = callSite();`);
  expect((await import(path)).site).toMatchObject({ module: path, position: expect.stringMatching(/^2:\d+$/) });
});

test("the top-level frame of a required module is recognized", () => {
  const source = JSON.stringify(require.resolve("../../src/runtime/context/call-site.ts"));
  const path = writeModule("required.cjs", `exports.site = require(${source}).callSite();`);
  expect(require(path).site).toMatchObject({ module: path });
});

test("a timer callback has no top-level frame", async () => {
  expect(await new Promise(resolve => setTimeout(() => resolve(callSite())))).toBeNull();
});

test("the frames of Next.js and Vite are recognized with the paths of Windows", () => {
  const siteIn = (...frames: string[]) => {
    const { prepareStackTrace } = Error;
    Error.prepareStackTrace = () => ["Error", ...frames.map(frame => `    at ${frame}`)].join("\n");
    try {
      return callSite();
    } finally {
      Error.prepareStackTrace = prepareStackTrace;
    }
  };
  expect(siteIn(String.raw`run (C:\shop\.next\server\page.js:1:2)`)?.module).toBe(NEXT_MODULE);
  const ofVite = siteIn(String.raw`C:\shop\user.ts:3:4`, "runInlinedModule (file:///C:/vite.js:5:6)");
  expect(ofVite).toMatchObject({ module: "/C:/shop/user.ts", position: "3:4" });
});
