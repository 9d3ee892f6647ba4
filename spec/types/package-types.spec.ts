import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { cpSync, mkdirSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { packageEntries } from "../../scripts/api/emit.ts";
import { run } from "../../scripts/command.ts";
import { root } from "../../scripts/paths.ts";
import { pack } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";

const modules = join(root, "node_modules");
const folder = temporaryFolder("types");
const project = join(folder.path, "project");
const installed = join(project, "node_modules", "plasmid-store");
const mistakes = readFileSync(join(import.meta.dir, "task-mistakes.ts"), "utf8");
let tarball: string;

beforeAll(async () => {
  tarball = await pack(folder.path);
  mkdirSync(installed, { recursive: true });
  const { code, output } = await run(["tar", "-xzf", tarball, "--strip-components=1", "-C", installed]);
  expect([code, output]).toEqual([0, ""]);
  copyModule("@types/bun", root);
  // With the other extensions, the type parameter of an arrow function needs a comma.
  const consumer = readFileSync(join(import.meta.dir, "consumer.ts"), "utf8").replace("return <A>(", "return <A,>(");
  for (const extension of ["ts", "mts", "cts"]) await Bun.write(join(project, `consumer.${extension}`), consumer);
  await Bun.write(join(project, "mistakes.ts"), mistakes.replaceAll("@ts-expect-error", ""));
  await Bun.write(join(project, "package.json"), `{ "type": "module" }`);
}, 60_000);

/** Copies a package and its dependencies. The checkout may have other versions of them, which would conflict. */
function copyModule(name: string, importer: string): void {
  const manifest = Bun.resolveSync(`${name}/package.json`, importer);
  const from = dirname(manifest);
  cpSync(from, join(project, "node_modules", name), {
    recursive: true,
    filter: path => !path.startsWith(join(from, "node_modules")),
  });
  const { dependencies = {} } = JSON.parse(readFileSync(manifest, "utf8")) as { dependencies?: object };
  for (const dependency of Object.keys(dependencies)) copyModule(dependency, from);
}

afterAll(() => folder[Symbol.dispose](), 60_000);

const strictest = {
  target: "es2022",
  skipLibCheck: false,
  erasableSyntaxOnly: true,
  verbatimModuleSyntax: true,
  isolatedModules: true,
  noEmit: true,
  strict: true,
  exactOptionalPropertyTypes: true,
  noFallthroughCasesInSwitch: true,
  noImplicitOverride: true,
  noImplicitReturns: true,
  noPropertyAccessFromIndexSignature: true,
  noUncheckedIndexedAccess: true,
  noUncheckedSideEffectImports: true,
  noUnusedLocals: true,
  noUnusedParameters: true,
};

const moduleOptions = {
  nodenext: { module: "nodenext" },
  bundler: { module: "preserve", moduleResolution: "bundler" },
  esnext: { module: "esnext", moduleResolution: "bundler" },
};

// Without the types of Bun, a program has only the types of the language.
const environments = { "with @types/bun": { types: ["bun"] }, without: { types: [], lib: ["es2022"] } };

test("the test program imports every entry of the package", () => {
  const consumer = readFileSync(join(import.meta.dir, "consumer.ts"), "utf8");
  const unused = packageEntries().filter(({ specifier }) => !consumer.includes(`"${specifier}"`));
  expect(unused).toEqual([]);
});

/** Version 5.9 takes some seconds for each program, so it checks only these combinations. */
const slow = ["nodenext, with @types/bun", "bundler, without", "esnext, without"];

for (const compiler of ["typescript", "typescript-5.9"]) {
  const { version } = (await Bun.file(join(modules, compiler, "package.json")).json()) as { version: string };
  const compile = async (name: string, options: object, files: string[]) => {
    const config = join(project, `${compiler}-${name.replace(/\W/g, "-")}.json`);
    await Bun.write(config, JSON.stringify({ compilerOptions: { ...strictest, ...options }, files }));
    const tsc = join(modules, compiler, "bin", "tsc");
    // Version 5.9 would leave a cache in the folder of temporary files.
    const env = { NODE_DISABLE_COMPILE_CACHE: "1" };
    return await run([process.execPath, tsc, "-p", config], { cwd: project, env });
  };
  const check = (name: string, options: object, files: string[]) =>
    test.concurrent(name, async () => {
      const { code, output } = await compile(name, options, files);
      expect([code, output]).toEqual([0, ""]);
    }, 240_000);
  test.concurrent(`TypeScript ${version} says what to write instead of a call that would fail`, async () => {
    const options = { ...moduleOptions.bundler, ...environments.without, skipLibCheck: true };
    const { output } = await compile("mistakes", options, ["mistakes.ts"]);
    const errors = output.split(/^(?=\S)/m).map(text => [Number(/\((\d+),/.exec(text)?.[1]), text]);
    const advice = mistakes.split("\n").map(line => line.split("@ts-expect-error: ")[1]);
    expect(errors).toEqual(advice.flatMap((text, i) => (text ? [[i + 2, expect.stringContaining(text)]] : [])));
  }, 240_000);
  describe(`TypeScript ${version} finds no error`, () => {
    for (const [module, options] of Object.entries(moduleOptions)) {
      for (const [environment, globals] of Object.entries(environments)) {
        if (compiler === "typescript-5.9" && !slow.includes(`${module}, ${environment}`)) continue;
        check(`${module}, ${environment}`, { ...options, ...globals }, ["consumer.ts"]);
      }
    }
    // In CommonJS, the compiler turns imports into calls of require.
    const forNode = { module: "nodenext", types: ["node"], lib: ["es2024"], verbatimModuleSyntax: false };
    if (compiler === "typescript")
      check("ESM and CommonJS, with @types/node", forNode, ["consumer.mts", "consumer.cts"]);
  });
}

test("publint and attw accept the tarball", async () => {
  const publint = await run([process.execPath, join(modules, "publint", "src", "cli.js"), "run", tarball, "--strict"]);
  expect(publint.output).toContain("All good!");
  // Bun and Node.js load ES modules for require(), too.
  const attw = join(modules, "@arethetypeswrong", "cli", "dist", "index.js");
  const { code, output } = await run([process.execPath, attw, tarball, "--profile", "esm-only", "--no-color"]);
  expect([code, code === 0 ? "" : output]).toEqual([0, ""]);
}, 60_000);
