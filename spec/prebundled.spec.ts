import { afterAll, beforeAll, expect, test } from "bun:test";
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { run } from "../scripts/command.ts";
import { root } from "../scripts/paths.ts";
import { prebundle } from "../scripts/release/prebundle.ts";
import { copyPackage } from "./support/package.ts";

const base = mkdtempSync(join(tmpdir(), "plasmid-spec-prebundled-"));
const application = join(base, "application");

beforeAll(async () => {
  const installed = join(application, "node_modules", "plasmid-store");
  copyPackage(installed);
  await prebundle(installed);
  symlinkSync(join(root, "node_modules"), join(base, "node_modules"));
  await Bun.write(
    join(application, "tasks.ts"),
    `import { task } from "plasmid-store/tasks";
     export const call = task(import.meta, "call", map => map.get("a"));
     export const loaded = task(import.meta, "loaded", () => Object.keys(require.cache).join("\\n"));`,
  );
}, 60_000);

afterAll(() => rmSync(base, { recursive: true, force: true }));

async function bun(...args: string[]): Promise<string> {
  const { code, output } = await run([process.execPath, ...args], { cwd: application });
  expect(code, output).toBe(0);
  return output.trim();
}

async function outputOf(program: string, ...flags: string[]): Promise<string> {
  await Bun.write(join(application, "main.ts"), program);
  return await bun(...flags, "./main.ts");
}

const OPEN = '("prebundled-" + process.pid, { lifetime: "last-close", capacity: "8MiB", workers: 1 })';

test("the subpaths share their classes, which keep their names", async () => {
  const program = `
    import manifest from "plasmid-store/package.json";
    const seen = new Map();
    for (const subpath of Object.keys(manifest.exports).filter(path => !/json|capture/.test(path)))
      for (const [name, value] of Object.entries(await import("plasmid-store" + subpath.slice(1)))) {
        if (typeof value === "function" && name !== "default" && value.name !== name) console.log(name, "is called", value.name);
        if (/^[A-Z]/.test(name) && seen.getOrInsert(name, value) !== value) console.log(name, "exists twice");
      }
    console.log(seen.has("Store") && seen.has("SharedMap"));`;
  expect(await outputOf(program)).toBe("true");
});

test("a put and a peek load neither sources nor the parts that few programs need", async () => {
  const program = `
    import { Store } from "plasmid-store";
    using store = Store.open${OPEN.replace(", workers: 1", "")};
    store.peek(store.put({ at: new Date() }));
    const files = Object.keys(require.cache).filter(path => path.includes("/node_modules/"));
    console.log(files.join("\\n"));
    for (const file of files) console.log((await Bun.file(file).text()).match(/^\\/\\/ .*\\.ts$/gm)?.join("\\n"));`;
  const output = await outputOf(program);
  expect(output).toContain("src/store/store.ts");
  expect(output).not.toMatch(/^\/[^/].*\.ts$/m);
  for (const part of ["acorn", "functions/source", "inspect/examine", "inspect/tree", "store/node/", "native/compile"])
    expect(output).not.toContain(part);
});

test("a stack trace shows the sources", async () => {
  const program = `
    import { encode } from "plasmid-store/codec";
    encode({ get trace() { console.log(new Error().stack); } });`;
  expect(await outputOf(program)).toMatch(/src\/codec\/encoder\.ts:\d+/);
});

test("the preload and the codec share the captured variables", async () => {
  const program = `
    import { decode, encode } from "plasmid-store/codec";
    let rate = 3;
    console.log(decode(encode(net => net * rate, { code: true }), { code: true })(2));`;
  expect(await outputOf(program, "--preload", "plasmid-store/capture")).toBe("6");
});

test("workers load the same pre-bundled code as their tasks", async () => {
  const program = `
    import { Pool } from "plasmid-store/tasks";
    import { loaded } from "./tasks.ts";
    await using pool = await Pool.open${OPEN};
    console.log((await pool.run(loaded)).match(/node_modules.*\\.ts$/gm).join());`;
  expect(await outputOf(program)).toBe("node_modules/plasmid-store/src/tasks/worker/main.ts");
});

test("an application's bundler includes the core and the lazy parts", async () => {
  await Bun.write(
    join(application, "bundled.ts"),
    `import { explain } from "plasmid-store";
     import { SharedMap } from "plasmid-store/collections";
     import { Pool } from "plasmid-store/tasks";
     import { call } from "./tasks.ts";
     await using pool = await Pool.open${OPEN};
     console.log(await pool.run(call, SharedMap.from([["a", 7]])), explain(1).bytes);`,
  );
  const outside = mkdtempSync(join(tmpdir(), "plasmid-spec-bundle-"));
  try {
    await bun("build", "bundled.ts", "--target=bun", "--outdir", outside);
    expect(await bun(join(outside, "bundled.js"))).toBe("7 1");
  } finally {
    rmSync(outside, { recursive: true });
  }
});
