import { expect, test } from "bun:test";
import { mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { packageEntries } from "../scripts/api/emit.ts";
import { run } from "../scripts/command.ts";
import { installNode } from "../scripts/node/install.ts";
import { root } from "../scripts/paths.ts";
import { PlatformError } from "../src/index.ts";
import { checkRuntime } from "../src/native/platform.ts";
import { nativeCoreObstacle, OLDEST_BUN } from "../src/runtime/process/process.ts";
import { runText, temporaryFolder, well } from "./support/program.ts";

const command = join(root, "src", "cli", "plasmid.js");

test("every import of the package in an old Node.js fails with a message that names the runtimes", async () => {
  const node = await installNode("18.20.8");
  using folder = temporaryFolder("node");
  mkdirSync(join(folder.path, "node_modules"));
  symlinkSync(root, join(folder.path, "node_modules", "plasmid-store"));
  const names: Record<string, string> = { "plasmid-store": "Store", "plasmid-store/codec": "encode" };
  // Nitro's build imports the driver in Node.js, so that one fails when it is used.
  const driver = 'import driver from "plasmid-store/unstorage";';
  const programs = packageEntries().flatMap(({ specifier, name }) =>
    name === "unstorage"
      ? [`${driver} driver({ name: "a" });`, `${driver} driver({ name: "a", driver: "${specifier}" }).getItem("b");`]
      : [`import { ${names[specifier] ?? ""} } from "${specifier}";`],
  );
  for (const program of programs) {
    await Bun.write(join(folder.path, "main.mjs"), program);
    const { code, output } = await run([node, "main.mjs"], { cwd: folder.path });
    const message = output.split("\n").find(line => /^\w*Error\b/.test(line));
    expect([code, message]).toEqual([
      1,
      expect.stringMatching(/needs (Node\.js 26 or newer, or )?Bun.* but this is Node\.js 18/),
    ]);
  }
}, 120_000);

test("tools that do not know Bun, such as Vite, find the same modules", async () => {
  const entries = packageEntries().map(({ specifier, name }) => [specifier, join(root, "types", `${name}.js`)]);
  const { stdout, ...ended } = await runText(`for (const [specifier, file] of ${JSON.stringify(entries)}) {
    const found = await import(file);
    const wanted = await import(specifier);
    if (!Object.keys(found).every(name => found[name] !== undefined && found[name] === wanted[name])) console.log(specifier);
  }`);
  expect({ stdout, ...ended }).toEqual({ ...well, stdout: "" });
});

test("the command reports what it needs if the PATH has no runtime", async () => {
  using folder = temporaryFolder("path");
  for (const program of ["env", "sh"]) symlinkSync(Bun.which(program)!, join(folder.path, program));
  const version = () => run([command, "--version"], { env: { PATH: folder.path } });
  expect(await version()).toMatchObject({
    code: 1,
    output: expect.stringMatching(/^plasmid needs Bun or Node\.js 26.*\n$/),
  });
  symlinkSync(await installNode("18.20.8"), join(folder.path, "node"));
  expect(await version()).toMatchObject({
    code: 1,
    output: expect.stringMatching(/^.*, or Bun, but this is Node\.js 18.*\n$/),
  });
  // The program may have another name in npm's package of Bun.
  symlinkSync(process.execPath, join(folder.path, "bun"));
  // Yarn ignores the first line of the file, and always starts Node.js.
  const byYarn = await run([join(folder.path, "node"), command, "--version"], { env: { PATH: folder.path } });
  for (const { code, output } of [await version(), byYarn])
    expect([code, output]).toEqual([
      0,
      expect.stringMatching(/^\d+\.\d+\.\d+\nstore layout \d+, sharing number \d+, message format \d+\n$/),
    ]);
}, 120_000);

test("a Bun version below the minimum in package.json is refused", () => {
  const { engines } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { engines: { bun: string } };
  expect(engines.bun).toBe(`>=${OLDEST_BUN}`);
  for (const page of ["README.md", "CONTRIBUTING.md", "docs/start/install.md"])
    expect(readFileSync(join(root, page), "utf8")).toContain(`Bun ${OLDEST_BUN.replace(/\.0$/, "")} or `);
  const checkBun = (version: string) => checkRuntime(nativeCoreObstacle(version));
  for (const version of [OLDEST_BUN, "1.10.0", "2.0.0"]) checkBun(version);
  for (const version of ["1.4.5", "1.2.22", "0.8.1"]) expect(() => checkBun(version)).toThrow(PlatformError);
});
