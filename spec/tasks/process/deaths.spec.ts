import { expect, test } from "bun:test";
import { join } from "node:path";
import { ObjectLostError } from "../../../src/base/errors.ts";
import { Store } from "../../../src/store/store.ts";
import { cleanUpAfterEach, directory, freshStore } from "../../store/fresh.ts";
import { outputOf } from "../../support/child-output.ts";
import { until } from "../../support/until.ts";
import { lives } from "../lives.ts";

cleanUpAfterEach();

test("a killed program's workers exit, and its results are lost", async () => {
  const store = freshStore();
  const program = [process.execPath, join(import.meta.dir, "../program.ts"), store.name, directory];
  const child = Bun.spawn(program, { stdio: ["ignore", "pipe", "inherit"] });
  const { value } = await child.stdout.getReader().read();
  const [pid, running, waiting] = new TextDecoder().decode(value).trim().split(" ") as [string, string, string];
  // Both results end at once, so each needs its handler from the start.
  const results = [running, waiting].map(text => store.get(store.parse(text)).catch(error => error));
  child.kill("SIGKILL");
  for (const result of results) expect(await result).toBeInstanceOf(ObjectLostError);
  await until(() => !lives(Number(pid)));
  store.check();
}, 60_000);

test("a program that exits without closing its pool leaves no store behind", async () => {
  const name = `exits-${process.pid}`;
  for (const end of ["exit", "throw"]) {
    const program = [process.execPath, join(import.meta.dir, "../exits-early.ts"), name, directory, end];
    const child = Bun.spawn(program, { stdio: ["ignore", "pipe", "ignore"] });
    expect((await outputOf(child)).stdout).toBe("3\n");
    await child.exited;
    expect(Store.list({ directory })).not.toContain(name);
  }
}, 60_000);

test("each line that a task prints starts with the task's name and process ID", async () => {
  const program = [process.execPath, join(import.meta.dir, "../prints-table.ts"), `prints-${process.pid}`, directory];
  const child = Bun.spawn(program, { stdio: ["ignore", "pipe", "pipe"] });
  const { stdout, stderr } = await outputOf(child);
  expect(stderr.match(/^.*three$/gm)).toEqual([expect.stringMatching(/^\(print, pid \d+\) .*Warning: three$/)]);
  const lines = stdout.trimEnd().split("\n");
  expect(lines).toHaveLength(7);
  for (const line of lines) expect(line).toMatch(/^\(print, pid \d+\) /);
});
