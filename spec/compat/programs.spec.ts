import { describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { isLong } from "../support/long.ts";
import { well } from "../support/program.ts";
import { RELEASES } from "./releases.ts";
import { canRun, outputFileOf, programsOf, runRecorded } from "./run.ts";
import { readSurface } from "./surface/index.ts";

// docs/operate/upgrading.md promises that programs written for a released version run in every later one.

/** These start many processes. In the short tier, surface.spec.ts still checks the commands, flags and exports that they use. */
const LONG_PROGRAMS = ["cli.ts", "cluster.ts"];

const fields = (line: string) => line.split(": ")[1]!.split(" ");

for (const [index, release] of RELEASES.entries()) {
  describe(`the programs of ${release.name}`, () => {
    test("use every function, class and method, together with those of earlier releases", () => {
      const texts = RELEASES.slice(0, index + 1)
        .flatMap(each => programsOf(each).map(name => readFileSync(join(each.programs, name), "utf8")))
        .join("\n");
      const unused = readSurface(release.surfaceFile).exports!.filter(fact => {
        const [, owner = "", member = owner] = / (\w+)(?:[.#](.*))?/.exec(fact) ?? [];
        return !owner.endsWith("Error") && !member.startsWith("[") && !new RegExp(`\\b${member}\\b`).test(texts);
      });
      expect(unused).toEqual([]);
    });

    for (const program of programsOf(release).filter(name => isLong || !LONG_PROGRAMS.includes(name))) {
      test.skipIf(!canRun(program))(
        `print the same output: ${program}`,
        async () => {
          const expected = readFileSync(outputFileOf(release, program), "utf8").split("\n");
          const { stdout, ...ended } = await runRecorded(release, program, root);
          expect(ended).toEqual(well);
          const lines = stdout.split("\n");
          // Results may have additional fields.
          for (const [i, line] of expected.entries()) {
            if (!line.startsWith("keys ")) continue;
            const missing = fields(line).filter(key => !fields(lines[i]!).includes(key));
            expect({ line, missing }).toEqual({ line, missing: [] });
            lines[i] = line;
          }
          expect(lines).toEqual(expected);
        },
        90_000,
      );
    }
  });
}

test("errors keep their names in a minified bundle", async () => {
  const built = await Bun.build({
    entrypoints: [join(root, "src", "base", "errors.ts"), join(root, "src", "codec", "wire", "errors.ts")],
    minify: true,
    target: "bun",
  });
  const names: string[] = [];
  for (const output of built.outputs) {
    const url = `data:text/javascript;base64,${Buffer.from(await output.text()).toString("base64")}`;
    for (const [name, value] of Object.entries(await import(url))) {
      if (!((value as typeof Error).prototype instanceof Error)) continue; // a function
      const error = Object.create((value as typeof Error).prototype) as Error;
      expect(error.name).toBe(name);
      names.push(name);
    }
  }
  expect(names).toContain("DecodeError");
  expect(names.length).toBeGreaterThan(30);
});
