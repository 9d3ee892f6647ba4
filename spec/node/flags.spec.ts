/** Flags of Node.js that remove or rename something that the library uses. */
import { afterAll, beforeAll, expect, setDefaultTimeout, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";

setDefaultTimeout(120_000);

const project = temporaryFolder("flags");
const shared = new SharedDirectory(`plasmid-flags-${process.pid}`);

const APP = `import { SharedMap } from "plasmid-store/collections";
  import { actor, isWorker, Pool, task } from "plasmid-store/tasks";
  const echo = task(import.meta, "echo", value => (console.log("printed"), value));
  const fail = task(import.meta, "fail", () => { throw new RangeError("thrown"); });
  const Box = actor(import.meta, "Box", class { get() { return 7; } });
  if (!isWorker) {
    await using pool = await Pool.open("flags", { workers: 1, capacity: "16MiB", lifetime: "last-close" });
    const { store } = pool;
    const { map, error } = await pool.run(echo, { map: SharedMap.from({ a: { b: 1 } }), error: new TypeError("sent") });
    const thrown = await pool.run(fail).catch(error => error.cause.message);
    const refused = await Promise.try(() => store.put(new (class Unknown {})())).catch(error => error.name);
    await using box = await Box.create();
    // Only garbage collections make room for these.
    let sum = 0;
    for (let i = 0; i < 40; i++) sum += store.peek(store.put(new Uint8Array(1 << 20).fill(1)))[0];
    console.log(map.get("a").b, String(error), thrown, refused, await box.get(), sum);
  }`;
const OUTPUT = /printed\n1 TypeError: sent thrown EncodeError 7 40\n$/;

beforeAll(async () => {
  await linkForNode(project.path);
  writeFileSync(join(project.path, "app.mjs"), APP);
  // As under PM2, the application is not the main module.
  writeFileSync(join(project.path, "container.cjs"), 'import("./app.mjs");');
});
afterAll(() => {
  project[Symbol.dispose]();
  shared[Symbol.dispose]();
});

async function runApp(flags: string) {
  const command = [await installNode(), "--no-warnings", ...flags.split(" "), "container.cjs"];
  return await run(command, { cwd: project.path, env: shared.env });
}

test.each([
  "--jitless",
  "--frozen-intrinsics",
  "--expose-gc-as=collect --expose-externalize-string",
  "--disallow-code-generation-from-strings --disable-proto=throw --pending-deprecation --throw-deprecation",
])("stores, tasks and actors work with %s", async flags => {
  expect(await runApp(flags)).toMatchObject({ code: 0, output: expect.stringMatching(OUTPUT) });
});

test("encoding a built-in function uses nothing that Node.js deprecates", async () => {
  const program = `import { join } from "node:path";
    import { decode, encode } from "plasmid-store/codec";
    console.log(decode(encode(join, { code: true }), { code: true }) === join);`;
  writeFileSync(join(project.path, "builtin.mjs"), program);
  const command = [await installNode(), "--pending-deprecation", "--throw-deprecation", "builtin.mjs"];
  expect(await run(command, { cwd: project.path, env: shared.env })).toMatchObject({ code: 0, output: "true\n" });
});

test("without the addon, large arrays of every kind are encoded without listing their indexes", async () => {
  const program = `import { decode, encode } from "plasmid-store/codec";
    const arrays = [new Float16Array(4e6), new Uint8Array(4e6), Buffer.alloc(4e6)];
    const named = [new Float16Array(100), new Array(100).fill(0)].map(array => Object.assign(array, { unit: "m" }));
    console.log(decode(encode([...arrays, ...named])).map(array => array.unit ?? array.length).join());`;
  writeFileSync(join(project.path, "arrays.mjs"), program);
  const flags = ["--no-warnings", "--no-addons", "--frozen-intrinsics", "--max-old-space-size=64"];
  const ran = await run([await installNode(), ...flags, "arrays.mjs"], { cwd: project.path, env: shared.env });
  expect(ran).toMatchObject({ code: 0, output: "4000000,4000000,4000000,m,m\n" });
});

test("a pool names each permission that it lacks", async () => {
  let flags = "--permission --allow-fs-read=* --allow-fs-write=* --allow-addons";
  for (const flag of ["--allow-net", "--allow-child-process"]) {
    expect((await runApp(flags)).output).toContain(`Use ${flag}`);
    flags += ` ${flag}`;
  }
  expect((await runApp(flags)).output).toMatch(OUTPUT);
});
