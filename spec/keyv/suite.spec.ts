import { afterAll, afterEach, beforeEach, describe, expect, it } from "bun:test";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import Keyv from "keyv-5";
import { root } from "../../scripts/paths.ts";
import { KeyvPlasmid } from "../../src/keyv/index.ts";
import { directory } from "../cache/caches.ts";

const VERSION = "2.1.2";
const INTEGRITY = "sha512-3DizJxnIx4OSDSYsGoY8Z4KYYmYGfz97D/0AwPd2sMYTcdKcfumXCKBo4YAYgS32uFJRvqs8HUFHyg8noJ8AGA==";

/**
 * Fetches Keyv's own tests for adapters. As a dependency they would bring a test runner and a database. The folder is in this checkout, so
 * that they find the packages that they really import.
 */
async function suiteFolder(): Promise<string> {
  const folder = join(root, "build", "keyv-test-suite");
  const file = join(folder, `keyv-test-suite-${VERSION}.tgz`);
  mkdirSync(folder, { recursive: true });
  const run = (...command: string[]) => expect(Bun.spawnSync(command, { cwd: folder }).exitCode).toBe(0);
  if (!(await Bun.file(file).exists())) run("npm", "pack", "--silent", `@keyv/test-suite@${VERSION}`);
  const sum = createHash("sha512").update(readFileSync(file)).digest("base64");
  if (`sha512-${sum}` !== INTEGRITY) throw new Error(`${file} is not the package that this test expects: remove it`);
  run("tar", "-xzf", file);
  return join(folder, "package", "dist", "index.js");
}

interface Suite {
  default(test: object, keyv: unknown, store: () => KeyvPlasmid): void;
  keyvIteratorTests: Suite["default"];
}

const { default: all, keyvIteratorTests } = (await import(await suiteFolder())) as Suite;

afterAll(() => rmSync(directory, { recursive: true, force: true }));

const opened: KeyvPlasmid[] = [];
const store = () => {
  const adapter = new KeyvPlasmid({ name: "suite", capacity: "4MiB", directory });
  opened.push(adapter);
  return adapter;
};

describe("Keyv's tests for adapters", () => {
  afterEach(async () => {
    for (const adapter of opened.splice(0)) await adapter.disconnect();
  });
  // The suite gives its tests a parameter, which this runner would take for a callback that ends them.
  const runner = {
    it: (name: string, run: (context: object) => unknown) =>
      it(name, async () => {
        // This one gives one adapter to two namespaces, whose calls it could not tell apart.
        if (!name.endsWith("values from other namespaces")) await run({ expect });
        else await expect(Promise.try(run, { expect })).rejects.toThrow("share one adapter");
      }),
    beforeEach,
    afterEach,
  };
  all(runner, Keyv, store);
  keyvIteratorTests(runner, Keyv, store);
});
