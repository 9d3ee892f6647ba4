/** Reads plasmid.h, so that specs can compare the TypeScript and Python bindings with it. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";

const INCLUDE = join(root, "csrc", "include");
const HEADER = readFileSync(join(INCLUDE, "plasmid.h"), "utf8").replaceAll(/\/\*.*?\*\//gs, "");

export const COMPILER = Bun.which("cc") ?? Bun.which("gcc") ?? Bun.which("clang");

/** The codes of PLASMID_ERRORS, by name. */
export const ERROR_CODES: Readonly<Record<string, number>> = Object.fromEntries(
  [...HEADER.matchAll(/\bX\((\w+), (-\d+),/g)].map(([, name, code]) => [name, Number(code)]),
);

/** Types are named as in bun:ffi. */
export interface Signature {
  args: string[];
  returns: string;
}

/** The signatures of the public functions, by name. */
export const FUNCTIONS: Readonly<Record<string, Signature>> = Object.fromEntries(
  [...HEADER.matchAll(/^PLASMID_API ([^(]*?)(plasmid_\w+)\(([^)]*)\)/gm)].map(([, result, name, args]) => [
    name,
    { args: args === "void" ? [] : args!.split(",").map(ffiType), returns: ffiType(result!) },
  ]),
);

/** The public functions whose first parameter is a store. */
export const STORE_FUNCTIONS: readonly string[] = [
  ...HEADER.matchAll(/^PLASMID_API [^(]*?(plasmid_\w+)\(\s*(?:const )?plasmid_store \*\w/gm),
].map(([, name]) => name!);

function ffiType(declaration: string): string {
  if (declaration.includes("*")) return "ptr";
  const [type] = declaration.trim().split(/\s/);
  return type === "double" ? "f64" : type!.replace(/^(u?)int(\d+)_t$/, (_, u, bits) => `${u || "i"}${bits}`);
}

/** Compiles and evaluates integer C expressions. Returns their values by expression. */
export function evaluate(expressions: readonly string[]): Record<string, number> {
  const directory = mkdtempSync(join(tmpdir(), "plasmid-header-"));
  try {
    const lines = expressions.map(expression => `printf("%lld\\n", (long long)(${expression}));`);
    const program = join(directory, "values");
    const source = `#include <stddef.h>\n#include <stdio.h>\n#include "plasmid.h"\nint main(void) {${lines.join("\n")}}\n`;
    writeFileSync(`${program}.c`, source);
    const { exitCode, stderr } = Bun.spawnSync([COMPILER!, `-I${INCLUDE}`, "-o", program, `${program}.c`]);
    if (exitCode !== 0) throw new Error(stderr.toString());
    const values = Bun.spawnSync([program]).stdout.toString().trim().split("\n");
    return Object.fromEntries(expressions.map((expression, i) => [expression, Number(values[i])]));
  } finally {
    rmSync(directory, { recursive: true });
  }
}
