import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { linkForNode } from "../support/package.ts";
import { type Ended, temporaryFolder, well } from "../support/program.ts";
import { RELEASES, type Release } from "./releases.ts";
import { canRun, isPortable, outputFileOf, programsOf, runRecorded } from "./run.ts";
import { nodeExportsOf, readSurface } from "./surface/index.ts";

// docs/operate/upgrading.md promises that programs written for a released version run in every later one.

const fields = (line: string) => line.split(": ")[1]!.split(" ");

function expectRecordedOutput(release: Release, program: string, { stdout, ...ended }: Ended): void {
  const expected = readFileSync(outputFileOf(release, program), "utf8").split("\n");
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
}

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

    for (const program of programsOf(release)) {
      test.skipIf(!canRun(program))(
        `print the same output: ${program}`,
        async () => expectRecordedOutput(release, program, await runRecorded(release, program, root)),
        90_000,
      );
    }
  });
}

// The exports are checked here instead of in surface.spec.ts, so that the bundle for Node.js is built only once.
describe("on Node.js", () => {
  let project: ReturnType<typeof temporaryFolder>;
  let copy: string;
  beforeAll(async () => {
    project = temporaryFolder("compat-node");
    copy = join(project.path, "node_modules", "plasmid-store");
    await linkForNode(project.path);
  }, 120_000);
  afterAll(() => project[Symbol.dispose](), 60_000);

  for (const release of RELEASES.filter(each => each.isAtLeast("0.4"))) {
    test(`no export of ${release.name} is missing`, async () => {
      const current = new Set(await nodeExportsOf(copy));
      const recorded = readSurface(release.surfaceFile).nodeExports!;
      expect(recorded).toContain(". Store#update");
      expect(recorded.filter(fact => !current.has(fact))).toEqual([]);
    }, 90_000);

    test.each(programsOf(release).filter(isPortable))(
      `the programs of ${release.name} print the same output: %s`,
      async program => expectRecordedOutput(release, program, await runRecorded(release, program, copy, "node")),
      90_000,
    );
  }
});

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
