/** The Keyv adapter compiles and works in NestJS's cache module and in Cacheable, beside Keyv 5 and 6. */
import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { root } from "../../scripts/paths.ts";
import { environmentOf } from "../frameworks/server.ts";
import { TestFolder } from "../server/serve.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";

setDefaultTimeout(300_000);

const APP = `
  import { CACHE_MANAGER, type Cache as NestCache, CacheModule } from "@nestjs/cache-manager";
  import { NestFactory } from "@nestjs/core";
  import { Cacheable } from "cacheable";
  import Keyv, { type KeyvStoreAdapter } from "keyv";
  import { Cache } from "plasmid-store/cache";
  import { KeyvPlasmid } from "plasmid-store/keyv";

  const open = (name: string) => new KeyvPlasmid({ name, capacity: "4MiB" });
  open("typed") satisfies KeyvStoreAdapter;
  const results: unknown[] = [];

  const module = CacheModule.register({ stores: [open("nest")], ttl: 60_000 });
  // An application's tests start it repeatedly, and each shutdown disconnects the adapter.
  for (const value of ["first", "second"]) {
    const app = await NestFactory.createApplicationContext(module, { logger: false, abortOnError: false });
    const cache = app.get<NestCache>(CACHE_MANAGER);
    // The \`wrap\` of cache-manager 7 never hits with Keyv 6, whatever the adapter.
    const cached = async (fresh: string) => (await cache.get("page")) ?? (await cache.set("page", fresh));
    results.push(await cached(value));
    if (value === "second") {
      Cache.destroy("nest");
      results.push(await cached("new"), await cached("unused"));
    }
    await app.close();
  }

  const [writer, reader] = [new Cacheable({ secondary: open("layers") }), new Cacheable({ secondary: open("layers") })];
  await writer.set("one", { id: 1 }, "1m");
  await writer.setMany([{ key: "many", value: 2, ttl: "1m" }]);
  results.push(await reader.get("one"), await reader.getMany(["many"]));

  const keyv = new Keyv<string>(open("direct"), { namespace: "users" });
  await keyv.set("1", "Ada");
  results.push(await keyv.get("1"));
  console.log(JSON.stringify(results));`;

const compilerOptions = {
  module: "nodenext",
  target: "es2023",
  strict: true,
  exactOptionalPropertyTypes: true,
  skipLibCheck: true,
  noEmit: true,
};

describe.each(["keyv-5", "keyv-6"])("%s", version => {
  test("an application compiles, and runs on Bun and Node.js", async () => {
    using project = temporaryFolder("nest");
    const cwd = project.path;
    const succeed = async (command: string[], env = {}) => {
      const { code, output } = await run(command, { cwd, env });
      if (code !== 0) throw new Error(output);
      return output;
    };
    cpSync(join(import.meta.dir, "nest", version), cwd, { recursive: true });
    await succeed([process.execPath, "install", "--frozen-lockfile", "--ignore-scripts"]);
    await linkForNode(cwd);
    writeFileSync(join(cwd, "app.ts"), APP);
    writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions, files: ["app.ts"] }));
    for (const compiler of ["typescript", "typescript-5.9"]) {
      const tsc = join(root, "node_modules", compiler, "bin", "tsc");
      await succeed([process.execPath, tsc, "-p", "."], { NODE_DISABLE_COMPILE_CACHE: "1" });
    }
    for (const runtime of [process.execPath, await installNode()]) {
      using stores = new TestFolder();
      const output = await succeed([runtime, "app.ts"], environmentOf(stores.path));
      expect(JSON.parse(output)).toEqual(["first", "first", "new", "new", { id: 1 }, [2], "Ada"]);
    }
  });
});
