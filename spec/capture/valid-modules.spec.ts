import { expect, test } from "bun:test";
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { runProgram, temporaryFolder, well } from "../support/program.ts";
import { preloaded } from "./preloaded.ts";
import { MAINS, MODULES } from "./valid-modules.ts";

/** These need JSX, decorators, text imports, or CommonJS in a package of ES modules. */
const ONLY_ON_BUN = /equals|common(-like)?\.ts|beside-types|decorators|^json|^main-|sx$/;
const runsHere = (name: string): boolean => process.versions.bun !== undefined || !ONLY_ON_BUN.test(name);

const names = Object.keys(MODULES)
  .filter(runsHere)
  .filter(name => !/tsconfig\.json$|^node_modules/.test(name));

/** Loads each module, and prints what it exports or throws. */
const ALL = `for (const name of ${JSON.stringify(names)}) {
  console.log("#", name);
  try { console.log(Object.keys(await import("./" + name))) } catch (error) { console.log("failed:", String(error)) }
}`;

/** Returns the output of a program, with or without the preload. */
async function output(folder: string, program: string, preload: boolean): Promise<string> {
  const config = join(folder, "bunfig.toml");
  if (preload) writeFileSync(config, 'preload = ["plasmid-store/capture"]');
  else rmSync(config, { force: true });
  const env = preload ? preloaded(folder) : process.env;
  const { stdout, ...ended } = await runProgram(join(folder, program), folder, env);
  expect({ program, preload, ...ended }).toEqual({ program, preload, ...well });
  return stdout;
}

test("every valid module behaves as it does without the preload, at the first start and from the cache", async () => {
  using folder = temporaryFolder("valid-modules");
  const files = { ...MODULES, ...MAINS, "all.ts": ALL, "package.json": '{ "type": "module" }' };
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), text);
  }
  symlinkSync(root, join(folder.path, "node_modules", "plasmid-store"));
  const plain = await output(folder.path, "all.ts", false);
  expect(plain).not.toContain("failed:");
  expect(plain.split("\n").filter(line => line.startsWith("#")).length).toBe(names.length);
  for (const _ of ["first start", "from the cache"]) expect(await output(folder.path, "all.ts", true)).toBe(plain);
  for (const name of Object.keys(MAINS).filter(runsHere)) {
    expect(await output(folder.path, name, true)).toBe(await output(folder.path, name, false));
  }
});
