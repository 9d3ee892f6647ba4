import { expect, test } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { temporaryFolder } from "../support/program.ts";
import { output } from "./plasmid.ts";

/** Each shell runs without the user's files, and with a program `plasmid` that prints its arguments and their count. */
const SHELLS = {
  bash: { args: ["--norc", "--noprofile", "-i"], program: 'plasmid() { echo "ran <$*> $#"; }' },
  zsh: { args: ["-f", "-i"], program: 'plasmid() { echo "ran <$*> $#"; }' },
  fish: { args: ["--no-config", "-i"], program: 'function plasmid; echo "ran <$argv>" (count $argv); end' },
};

for (const [shell, { args, program }] of Object.entries(SHELLS)) {
  test.skipIf(Bun.which(shell) === null)(
    `the Tab key completes commands, options and file names in ${shell}`,
    async () => {
      using folder = temporaryFolder("completion");
      const script = join(folder.path, "completion");
      writeFileSync(script, await output(["completion", shell]));
      mkdirSync(join(folder.path, "my data"));
      writeFileSync(join(folder.path, "my data", "first rows.json"), "");
      const files = ["plasmid put rows my\tfir\t", "plasmid load my\\ data/first\\ r\t"];
      const lines = [program, `source ${script}`, "plasmid sav\t main", "plasmid top --li\t", ...files, "exit"];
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
      expect(shown).toContain("ran <put rows my data/first rows.json> 3");
      expect(shown).toContain("ran <load my data/first rows.json> 2");
    },
  );
}

test("completion --json prints the shell and its script", async () => {
  const [json, text] = await Promise.all([output(["completion", "fish", "--json"]), output(["completion", "fish"])]);
  expect(JSON.parse(json)).toEqual({ shell: "fish", script: text.trimEnd() });
});
