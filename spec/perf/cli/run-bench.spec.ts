import { afterAll, describe, expect, test } from "bun:test";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { runBench } from "../../../perf/cli/run-bench.ts";
import type { RecordedRow } from "../../../perf/history/recording.ts";
import { RunDirectories } from "../../../perf/run/run-directories.ts";
import { temporaryFolder } from "../../support/program.ts";

const benches = temporaryFolder("benches");
const directories = new RunDirectories();
afterAll(() => {
  directories[Symbol.dispose]();
  benches[Symbol.dispose]();
});

async function ended(text: string, timeoutMs?: number, signal = new AbortController().signal) {
  writeFileSync(join(benches.path, "one.ts"), text);
  const rows: RecordedRow[] = [];
  const onRow = (row: RecordedRow) => void rows.push(row);
  const options = { directories, quick: true, signal, onRow, from: benches.path };
  const why = await runBench("one", { ...options, ...(timeoutMs !== undefined && { timeoutMs }) });
  return { why, rows: rows.map(({ bench, what }) => `${bench} ${what}`) };
}

const ROW = `console.log('{"what": "a row"}');`;

describe("a bench", () => {
  test("reports its rows", async () => {
    expect(await ended(ROW)).toEqual({ why: undefined, rows: ["one a row"] });
  });

  test("fails if it prints a line that is not a row, and the reason contains the line", async () => {
    for (const line of ["debugging", "1", '{"other": 1}']) {
      const { why, rows } = await ended(`${ROW} console.log('${line}');`);
      expect([why, rows]).toEqual([`printed a line that is not a row: ${line}`, ["one a row"]]);
    }
  });

  test("fails with a reason if it exits with an error, is killed or exceeds the timeout", async () => {
    expect((await ended(`${ROW} process.exit(3);`)).why).toBe("exited with 3");
    expect((await ended(`process.kill(process.pid, "SIGKILL");`)).why).toBe("exited with SIGKILL");
    expect(await ended(`${ROW} setInterval(() => {}, 1000);`, 500)).toEqual({
      why: "timed out after 0.5 s",
      rows: ["one a row"],
    });
  });

  test("leaves its disk directory to the harness, which removes it", async () => {
    await ended(`require("node:fs").mkdirSync(process.env.PLASMID_PERF_DISK_FOLDER);
      process.kill(process.pid, "SIGKILL");`);
    expect(existsSync(directories.disk)).toBe(true);
    directories[Symbol.dispose]();
    expect(existsSync(directories.disk)).toBe(false);
  });
});
