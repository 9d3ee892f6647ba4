import { expect, test } from "bun:test";
import { Log } from "../../../src/server/process/log.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { LineSplitter } from "../../../src/tasks/process/line-splitter.ts";
import { RawWriter, writeRaw } from "../monitored-tasks.ts";
import { ServeProcess, TestFolder } from "../serve.ts";

const CONTROLS = "\u001b[2J\r\u0007\u007f\u009b\u061c\u2028\u202e\u2066";
const RAW = /(?!\n)[\p{Cc}\p{Bidi_Control}\u2028]/u;

test.each(["text", "json"])(
  "what workers and actors print becomes escaped entries of a %s log",
  async format => {
    using folder = new TestFolder();
    const args = ["--capacity", "32MiB", "--workers", "1", "--modules", `${import.meta.dir}/../..`, "--log", format];
    await using server = await ServeProcess.start(folder.path, args);
    const stdout = server.child.stdout.text();
    {
      await using pool = await Pool.connect("main", { directory: folder.path, logs: false });
      const actor = await RawWriter.create();
      for (const fd of [1, 2]) {
        await pool.run(writeRaw, fd, `task${CONTROLS}\n{"event":"forged"}\n${"§".repeat(100_000)}\nunterminated`);
        await actor.write(fd, `actor${CONTROLS}\n`);
      }
      await server.logged("unterminated");
    }
    server.child.kill("SIGTERM");
    await server.readLog();
    for (const log of [server.log, await stdout]) {
      expect(log).not.toMatch(RAW);
      const lines = log.trimEnd().split("\n");
      const textOf = (line: string) =>
        format === "json" ? JSON.parse(line).text : /^\d{4}-\S+Z (?:worker \d+: (.*))?/.exec(line)![1];
      const texts = lines.map(textOf).filter(text => text !== undefined);
      const shown = format === "json" ? CONTROLS : "\\u001b[2J\\u000d\\u0007\\u007f\\u009b\\u061c\\u2028\\u202e\\u2066";
      for (const text of [`task${shown}`, `actor${shown}`, '{"event":"forged"}', "unterminated"])
        expect(texts).toContain(text);
      expect(log.match(/§/g)).toHaveLength(100_000);
      expect(Math.max(...lines.map(line => line.length))).toBeLessThan(10_000);
    }
  },
  60_000,
);

test.each(["text", "json"] as const)("an event of a %s log is one line without control characters", format => {
  let log = "";
  new Log(format, text => (log += text)).write(`event\n${CONTROLS}`, { name: `\n${CONTROLS}` });
  expect(log).not.toMatch(RAW);
  expect(log.indexOf("\n")).toBe(log.length - 1);
});

test("the output of workers is dropped and counted while nobody reads the log", () => {
  const writes: { text: string; onWritten?: () => void }[] = [];
  const log = new Log("text", (text, _, onWritten) => writes.push({ text, onWritten }));
  const line = "x".repeat(2 ** 20);
  for (let i = 0; i < 20; i++) log.relay(1, "stdout", [line]);
  expect(writes).toHaveLength(16);
  writes[0]!.onWritten!();
  expect(writes[16]!.text).toEndWith('worker output dropped stream="stdout" lines=4\n');
  log.relay(1, "stdout", ["again"]);
  expect(writes[17]!.text).toEndWith("again\n");
});

test("a line is joined from its chunks, and never cut within a character", () => {
  const lines: string[] = [];
  const splitter = new LineSplitter(found => lines.push(...found));
  for (const text of ["a", "b\nc", "\n", "\n", `x${"😀".repeat(10_000)}`]) splitter.write(text);
  splitter.flush();
  expect(lines).toEqual(["ab", "c", `x${"😀".repeat(8191)}`, "😀".repeat(1809)]);
});
