import { afterAll, expect, test } from "bun:test";
import { timeoutsEnv } from "../../support/timeouts.ts";
import { AppFolder } from "../app-folder.ts";

const LINES = 2000;

const app = new AppFolder({
  "main.ts": `
    import { readFileSync, writeSync } from "node:fs";
    import { Pool, task } from "plasmid-store/tasks";
    const writers = {
      log: line => console.log(line),
      error: line => console.error(line),
      stdout: line => process.stdout.write(line + "\\n"),
      stderr: line => process.stderr.write(line + "\\n"),
      write: line => console.write(line, "\\n"),
    };
    const print = task(import.meta, "print", name => {
      for (let i = 0; i < ${LINES}; i++) writers[name](".".repeat(100) + name);
    });
    if (import.meta.main) {
      const [ending, ...names] = process.argv.slice(2);
      if (ending === "exit") process.stdout.write("");
      const pool = await Pool.open("output", { workers: 1, capacity: "16MiB", lifetime: "last-close", progress: true });
      for (const name of names) await pool.get(print.submit(name));
      if (ending === "exit") process.exit();
      await pool.close();
      const flags = Number.parseInt(/flags:\\s*(\\d+)/.exec(readFileSync("/proc/self/fdinfo/1", "utf8"))[1], 8);
      writeSync(1, flags & 0o4000 ? "non-blocking\\n" : "blocking\\n");
    }`,
  "json.ts": `
    import { Pool, task } from "plasmid-store/tasks";
    const log = task(import.meta, "log", () => {
      console.log(JSON.stringify({ level: "info" }) + "\\ntext\\n" + JSON.stringify([1, 2]));
      for (const value of [42, { a: 1 }, [1], "{ not JSON }"]) console.log(value);
    });
    if (import.meta.main) {
      await using pool = await Pool.open("json", { workers: 1, capacity: "16MiB", lifetime: "last-close" });
      await pool.run(log);
    }`,
  "stuck-reader.ts": `
    import { actor, Pool } from "plasmid-store/tasks";
    const Model = actor(import.meta, "Model", class { *tokens() { for (;;) yield 1; } ping() {} });
    if (import.meta.main) {
      await Pool.open("stuck", { workers: 0, capacity: "16MiB", lifetime: "last-close" });
      const model = await Model.create();
      for await (const _ of model.tokens()) await model.ping();
    }`,
  "exits-blocked.ts": `
    import { existsSync, writeFileSync } from "node:fs";
    import { Pool, task } from "plasmid-store/tasks";
    const reach = step => writeFileSync(import.meta.path + step, "");
    const isReached = step => existsSync(import.meta.path + step);
    const warn = task(import.meta, "warn", () => {
      reach("started");
      while (!isReached("blocked")) Bun.sleepSync(1);
      process.stderr.write("last words");
      reach("written");
    });
    if (import.meta.main) {
      const pool = await Pool.open("blocked", { workers: 1, capacity: "16MiB", lifetime: "last-close" });
      void pool.run(warn);
      while (!isReached("started")) await Bun.sleep(1);
      reach("blocked");
      while (!isReached("written")) Bun.sleepSync(1);
      process.exit();
    }`,
});
afterAll(() => app[Symbol.dispose]());

/** Pipes both outputs into a shell loop, which reads one byte at a time. Counts the lines by their last word. */
async function countLines(args: string): Promise<Record<string, number>> {
  const script = `"$0" main.ts ${args} 2>&1 | while read -r line; do echo "\${line##*.}"; done`;
  const lines = (await app.spawn(["sh", "-c", script, process.execPath]).stdout.text()).trimEnd().split("\n");
  const counts: Record<string, number> = {};
  for (const line of lines) counts[line] = (counts[line] ?? 0) + 1;
  return counts;
}

test("a slow reader gets all output of tasks, and the application's pipe stays blocking", async () => {
  const all = { log: LINES, stdout: LINES, write: LINES, blocking: 1 };
  expect(await countLines("close log stdout write")).toEqual(all);
  expect(await countLines("close error stderr")).toEqual({ error: LINES, stderr: LINES, blocking: 1 });
}, 60_000);

test.each(["log", "error"])(
  "no output of console.%s is lost if the application makes the pipe non-blocking, and exits right after the task",
  async name => expect(await countLines(`exit ${name}`)).toEqual({ [name]: LINES }),
  60_000,
);

test("the stderr of a task is printed if the application exits before its event loop has seen it", async () => {
  const child = app.spawn(["sh", "-c", '"$0" exits-blocked.ts 2>&1', process.execPath]);
  expect(await child.stdout.text()).toBe("last words");
}, 60_000);

test("a line of JSON gets no prefix", async () => {
  const output = await app.spawn([process.execPath, "json.ts"]).stdout.text();
  const lines = output
    .trimEnd()
    .replaceAll(/\(log, pid \d+\)/g, ">")
    .split("\n");
  expect(lines.filter(line => !line.startsWith("> "))).toEqual(['{"level":"info"}', "[1,2]"]);
  expect(lines).toContain("> 42");
});

test("an actor warns if its generator and a call that its reader awaits wait for each other", async () => {
  await using child = app.spawn([process.execPath, "stuck-reader.ts"], timeoutsEnv({ actorWarningMs: 50 }));
  let text = "";
  for await (const chunk of child.stderr.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text.includes("concurrency")) break;
  }
  expect(text).toContain('the generator "Model.tokens" waits for its reader, and a call of "ping" waits for');
}, 60_000);
