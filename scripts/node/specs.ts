/** Runs specs on Node.js, unchanged. scripts/node/test has what they need of Bun. */
import { mkdirSync, readFileSync, rmSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { run } from "../command.ts";
import { root } from "../paths.ts";
import type { Environment } from "../test/environment.ts";
import { type ExceptedTests, patternsOf } from "../test/exceptions.ts";
import type { Outcome } from "../test/report.ts";
import { runSpecs, type SpecOptions } from "../test/specs.ts";
import { specsOf } from "../test/tiers.ts";
import { variantForNode } from "./bundle.ts";
import { DIRECTORIES, FILES, TESTS } from "./exceptions/index.ts";
import { OTHER_SPECS } from "./exceptions/tasks.ts";
import { installNode } from "./install.ts";
import { bundleForNode } from "./single-file.ts";

/** Programs, and code for Bun's loader or for browsers. */
const NOT_MODULES =
  /^src\/(code-cache|server\/page\/client)\/|\/(main|[\w-]+-worker-main|housekeeping-worker)\.ts$|\.(node|d)\.ts$/;

const transpiler = new Bun.Transpiler({ loader: "ts" });

function exportsOf(path: string): string[] {
  const text = readFileSync(path, "utf8");
  // Such a module would load with the shims, and fail only when it is called. Without exports, its import fails.
  if (/^import \{.*\} from "bun:/m.test(text)) return [];
  const starred = [...text.matchAll(/^export \* from "(.*)";$/gm)].map(([, from]) => join(dirname(path), from!));
  return [...transpiler.scan(text).exports, ...starred.flatMap(exportsOf)];
}

/** Bundles all modules, since specs import internal ones. Returns the variables with which Node.js uses that bundle. */
async function nodeEnvironment(directory: string): Promise<Environment> {
  const sources = [...new Bun.Glob("src/**/*.ts").scanSync(root)].filter(source => !NOT_MODULES.test(source));
  const names = sources.map(source => [source, exportsOf(variantForNode(join(root, source)))]);
  // V8 would accept the bytecode of another bundle with the same length.
  rmSync(join(directory, "bytecode"), { recursive: true, force: true });
  mkdirSync(join(directory, "bytecode"), { recursive: true });
  // Specs count and delay full collections by replacing `Bun.gc`.
  const hook = "function collectAll(isFromHook) { if (!isFromHook) return $Bun.gc(true);";
  const bundle = (await bundleForNode(root, sources)).replace("function collectAll() {", () => hook);
  await Bun.write(join(directory, "plasmid.cjs"), bundle);
  const ffi = ["-shared", "-fPIC", "-Icsrc", "-o", join(directory, "ffi.node"), "scripts/node/test/ffi.c"];
  const { code, output } = await run([process.env.CC ?? "cc", ...ffi]);
  if (code !== 0) throw new Error(output);
  await Bun.write(join(directory, "exports.json"), JSON.stringify(Object.fromEntries(names)));
  return {
    NODE_OPTIONS: `--disable-warning=ExperimentalWarning --import=${join(import.meta.dir, "test", "register.ts")}`,
    NODE_COMPILE_CACHE: join(directory, "compiled"),
    PLASMID_TEST_NODE_CODE: directory,
    PLASMID_TEST_BUN: process.execPath,
  };
}

/** The specs that run on Node.js. */
export function nodeSpecs(): string[] {
  const applies = (spec: string) => DIRECTORIES.includes(spec.split("/")[1]!) && FILES[spec] === undefined;
  return [...specsOf("verify", "features").filter(applies), ...OTHER_SPECS];
}

let environment: Promise<Environment> | undefined;

interface NodeOptions extends Pick<SpecOptions, "env" | "only" | "schedule" | "sharedMiBOf"> {
  /** The tests that do not apply with `env`. */
  tests?: readonly ExceptedTests[];
}

export async function runSpecsOnNode(
  version: string,
  specs: readonly string[],
  { tests = [], ...options }: NodeOptions = {},
): Promise<Outcome> {
  environment ??= nodeEnvironment(join(root, "build", "node-code"));
  const [node, variables] = await Promise.all([installNode(version), environment]);
  const env = { ...variables, ...options.env, PATH: `${dirname(node)}${delimiter}${process.env.PATH}` };
  await run([node, join(import.meta.dir, "test", "cached-bundle.cjs")], { env: { ...env, NODE_OPTIONS: "" } });
  const bun = [node, join(import.meta.dir, "test", "run.ts")];
  return runSpecs(specs, { only: patternsOf(...TESTS, ...tests), ...options, bun, childBun: process.execPath, env });
}
