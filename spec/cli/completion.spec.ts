import { expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../support/program.ts";
import { output } from "./plasmid.ts";

/** Each shell runs without the user's files, and with a program `plasmid` that prints its arguments. */
const SHELLS = {
  bash: { args: ["--norc", "--noprofile", "-i"], program: 'plasmid() { echo "ran <$*>"; }' },
  zsh: { args: ["-f", "-i"], program: 'plasmid() { echo "ran <$*>"; }' },
  fish: { args: ["--no-config", "-i"], program: 'function plasmid; echo "ran <$argv>"; end' },
};

for (const [shell, { args, program }] of Object.entries(SHELLS)) {
  test.skipIf(Bun.which(shell) === null)(`the Tab key completes commands and options in ${shell}`, async () => {
    using folder = temporaryFolder("completion");
    const script = join(folder.path, "completion");
    writeFileSync(script, await output(["completion", shell]));
    const lines = [program, `source ${script}`, "plasmid sav\t main", "plasmid top --li\t", "exit"];
    const decoder = new TextDecoder();
    let shown = "";
    const child = Bun.spawn([shell, ...args], {
      cwd: folder.path,
      env: { PATH: process.env.PATH, HOME: folder.path, TERM: "xterm" },
      terminal: {
        cols: 200,
        rows: 50,
        data: (_, bytes) => {
          shown += decoder.decode(bytes, { stream: true });
        },
      },
    });
    child.terminal!.write(lines.map(line => `${line}\r`).join(""));
    await child.exited;
    child.terminal!.close();
    expect(shown).toMatch(/ran <save +main>/);
    expect(shown).toMatch(/ran <top --live *>/);
  });
}

test("completion --json prints the shell and its script", async () => {
  const [json, text] = await Promise.all([output(["completion", "fish", "--json"]), output(["completion", "fish"])]);
  expect(JSON.parse(json)).toEqual({ shell: "fish", script: text.trimEnd() });
});
