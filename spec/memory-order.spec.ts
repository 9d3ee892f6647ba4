import { expect, test } from "bun:test";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../scripts/paths.ts";
import { temporaryFolder } from "./support/program.ts";

/** This is in Debian's package relacy-dev, a checker for weak memory models. */
const RELACY = "/usr/include/relacy/relacy.hpp";
const compiler = Bun.which("c++") ?? Bun.which("g++") ?? Bun.which("clang++");

/** Returns the sorted names of the models in docs/internals/failure-handling.md. */
function documented(): string[] {
  const text = readFileSync(join(root, "docs/internals/failure-handling.md"), "utf8");
  const section = text.split("\n## ").find(part => part.startsWith("Memory order"));
  return [...(section ?? "").matchAll(/\| `(\w+)` \|$/gm)].map(([, name]) => name!).sort();
}

test.skipIf(!existsSync(RELACY) || compiler === null)(
  "each lock-free protocol is correct with its barriers and incorrect without any one of them",
  async () => {
    using folder = temporaryFolder("memory-order");
    const program = join(folder.path, "models");
    const source = join(root, "spec", "memory-order", "main.cpp");
    // Relacy itself causes warnings.
    const built = Bun.spawnSync([compiler!, "-std=c++11", "-O0", "-w", "-o", program, source]);
    expect(built.stderr.toString()).toBe("");

    const models = Bun.spawnSync([program]).stdout.toString().trim().split("\n");
    const names = models.map(line => line.split(" ")[0]!);
    expect(names.sort()).toEqual(documented());
    // A correct model prints its name and number of runs. Barriers that it does not need would follow.
    for (const line of models) expect(line).toMatch(/^\w+ [1-9]\d*$/);
  },
  120_000,
);
