import { expect, spyOn, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { useClock } from "../../src/base/clock.ts";
import { realClock } from "../../src/base/real-clock.ts";
import { ModuleTexts } from "../../src/cluster/tasks/module-texts.ts";
import { temporaryFolder } from "../support/program.ts";

test("the version of a module is cached for a second, even if the scan of its files took longer", () => {
  using folder = temporaryFolder("versions");
  const module = join(folder.path, "module.ts");
  writeFileSync(module, "export const value = 1;");
  let now = 0;
  using _clock = useClock({ ...realClock, now: () => now });
  using _slowScan = spyOn(Bun, "hash").mockImplementation(((text: string) => {
    now += 5000;
    return text.length;
  }) as never);
  const texts = new ModuleTexts();
  const first = texts.versionOf(module);
  writeFileSync(module, "export const value = 22;");
  now += 999;
  expect(texts.versionOf(module)).toBe(first);
  now += 1;
  expect(texts.versionOf(module)).not.toBe(first);
});

test("files are parsed again only after one has changed, or a missing import has been created", () => {
  using folder = temporaryFolder("versions");
  const [module, part] = [join(folder.path, "module.ts"), join(folder.path, "part.ts")];
  writeFileSync(module, 'import "./part.ts"; export const load = () => import("./later.ts");');
  writeFileSync(part, "export const value = 1;");
  let now = 0;
  using _clock = useClock({ ...realClock, now: () => (now += 5000) });
  using parse = spyOn(Bun.Transpiler.prototype, "scanImports");
  const texts = new ModuleTexts();
  expect([texts.countEdits(module), texts.countEdits(module), parse.mock.calls.length]).toEqual([0, 0, 2]);
  writeFileSync(part, "export const value = 22;");
  expect([texts.countEdits(module), parse.mock.calls.length]).toEqual([1, 4]);
  const before = texts.versionOf(module);
  writeFileSync(join(folder.path, "later.ts"), "export const value = 3;");
  expect(texts.versionOf(module)).not.toBe(before);
});
