/** The warning of failures that nothing reads. Each scene is a program of its own, because its exit matters. */

import { expect, test } from "bun:test";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Pool } from "../../../src/tasks/index.ts";
import {
  Failure,
  type FailureData,
  failedTask,
  failureOf,
  requestedErrors,
} from "../../../src/tasks/protocol/failure.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { runText } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import * as tasks from "../assignment-tasks.ts";

/** Returns the names of the tasks that the program has warned of. */
async function warningsOf(workers: number, main: string): Promise<string[]> {
  const { stderr, stdout } = await runText(
    `import { actor, Pool, task, taskContext } from "plasmid-store/tasks";
    const fail = extra => { throw Object.assign(new Error("broken"), { extra }); };
    const failing = (name, options) => task(import.meta, name, fail, options);
    const [a, b, c, d, e] = [..."abcde"].map(name => failing(name));
    const pair = failing("pair", { returns: 2 });
    const stream = task(import.meta, "stream", function* () { yield 1; fail(); });
    const echo = task(import.meta, "echo", value => value);
    const big = task(import.meta, "big", () => new Uint8Array(1 << 20));
    const swallow = task(import.meta, "swallow", ([ref]) => Pool.current.get(ref).catch(() => 0));
    const parent = task(import.meta, "parent", async () => void (await Pool.current.store.wait([e.submit()])));
    const untilAborted = () => new Promise(resolve => taskContext().signal.addEventListener("abort", resolve)).then(fail);
    const hang = task(import.meta, "hang", untilAborted);
    const Thing = actor(import.meta, "Thing", class { fail() { fail(); } hang() { return untilAborted(); } });
    const relay = task(import.meta, "relay", thing => Pool.current.store.get("go").then(() => thing.fail()));
    const quietly = async read => { try { await read(); } catch {} };
    if (import.meta.main) {
      const pool = await Pool.open("unread", { capacity: "8MiB", lifetime: "last-close", workers: ${workers} });
      const { store } = pool;
      ${main}
      console.log("done");
      process.exit(0);
    }`,
  );
  expect(stdout + stderr).toContain("done\n");
  const warnings = stderr.split("\n").filter(line => line.includes("PLASMID_UNREAD_FAILURE"));
  return warnings.map(line => /"(.*?)"/.exec(line)![1]!).sort();
}

test.each([0, 1])("each task whose failure is unread causes one warning, with %d workers", async workers => {
  const main = `
    const thing = await Thing.create();
    const refs = [a.submit(), a.submit(), echo.submit(b.submit()), pair.submit()[0], thing.call.fail(), parent.submit()];
    refs.push(c.submit({ ref: store.put(1), bytes: new Uint8Array(100_000) }), echo.submit("failedTask"));
    const values = stream.submit();
    await store.wait([...refs, values.done]);
    await store.wait([hang.with({ timeout: 1 }).submit()]);
    // Printing a ref does not count as reading it. A stream that is collected would be cancelled.
    console.log(refs, typeof values.done);
    await pool.close();`;
  expect(await warningsOf(workers, main)).toEqual(["Thing.fail", "a", "b", "c", "e", "hang", "pair", "stream"]);
});

test.each([0, 1])("failures that are read or requested cause no warning, with %d workers", async workers => {
  const main = `
    const thing = await Thing.create();
    const [late, synchronous, drained] = [a.submit(), a.submit(), a.submit()];
    await store.wait([late, synchronous]);
    await quietly(() => store.getSync(synchronous));
    await quietly(() => store.get([a.submit(), b.submit()]));
    await quietly(() => pool.get(echo.submit(a.submit())));
    await quietly(() => pool.get(store.parse(a.submit().export())));
    await quietly(() => pool.get(pair.submit()[1]));
    await quietly(() => pool.run(a));
    await quietly(() => pool.map(a, [1, 2, 3]));
    await quietly(() => Array.fromAsync(stream.submit()));
    await quietly(() => thing.fail());
    await pool.run(swallow, [a.submit()]);
    const cancelled = [hang.submit(), thing.call.hang()];
    for (const ref of cancelled) pool.cancel(ref);
    await store.wait([...cancelled, echo.submit(cancelled[0]), hang.with({ signal: AbortSignal.abort() }).submit()]);
    await thing[Symbol.asyncDispose]();
    await store.wait([thing.call.fail()]);
    (await Thing.create()).call.hang();
    hang.submit();
    await pool.close({ drain: true, timeout: 150 });
    await quietly(() => store.get([late, drained]));
    await pool.close();`;
  expect(await warningsOf(workers, main)).toEqual([]);
});

test.each([0, 1])(
  "a task that fails because its actor was disposed causes a warning, with %d workers",
  async workers => {
    const main = `
    const thing = await Thing.create();
    relay.submit(thing);
    await thing[Symbol.asyncDispose]();
    store.put(1, { name: "go" });
    await pool.close();`;
    expect(await warningsOf(workers, main)).toEqual(["Thing.fail"]);
  },
);

test("the warning comes when the ref is dropped, or else at exit", async () => {
  const main = `
    let count = 0;
    process.on("warning", () => count++);
    const held = c.submit();
    {
      using ref = a.submit();
      await store.wait([held, ref]);
    }
    (() => void b.submit())();
    while (count < 2) {
      Bun.gc(true);
      await Bun.sleep(20);
    }
    await store.wait([d.submit()]);
    await quietly(() => pool.get(held));`;
  expect(await warningsOf(1, main)).toEqual(["a", "b", "d"]);
});

test("dropped results that have not been checked for failures do not keep a put waiting for space", async () => {
  const main = `
    await (async () => void (await store.wait(Array.from({ length: 6 }, () => big.submit()))))();
    await pool.run(echo, 0);
    // JavaScriptCore scans the native stack conservatively, so the callback that ran this code may still pin a ref.
    await new Promise(resolve => setImmediate(resolve));
    store.put(new Uint8Array(4 << 20));`;
  expect(await warningsOf(1, main)).toEqual([]);
});

test("a client of a server is warned", async () => {
  using folder = new TestFolder();
  await using _server = await ServeProcess.start(folder.path, [
    "--capacity",
    "16MiB",
    "--workers",
    "1",
    "--modules",
    join(root, "spec", "tasks"),
  ]);
  const warnings: string[] = [];
  const listener = ({ name, message }: Error) => name === "PlasmidWarning" && warnings.push(message);
  process.on("warning", listener);
  using _listener = { [Symbol.dispose]: () => void process.off("warning", listener) };
  {
    await using pool = await Pool.connect("main", { directory: folder.path });
    await using actor = await tasks.Reporter.create();
    const call = actor.call.crash();
    {
      using ref = tasks.report.submit(Infinity);
      await pool.store.wait([ref]);
    }
    await until(() => warnings.length > 0);
    await pool.store.wait([call]);
  }
  expect(warnings).toEqual([expect.stringContaining("too early"), expect.stringContaining("ActorDiedError")]);
});

test("a flag says whether a failure was requested, not its text, and is passed on", async () => {
  const errorOf = (data: FailureData) => Promise.try(failedTask, data).catch((error: Error) => error);
  const plain = { kind: "actor", message: "it was disposed, or its pool closed", task: "T", pid: 0 } as const;
  const reworded = new Failure({ ...plain, message: "stopped", isRequested: true });
  const passedOn = failureOf(await errorOf(reworded.data), { task: "parent", pid: 1 });
  const errors = await Promise.all([new Failure(plain).data, reworded.data, passedOn.data].map(errorOf));
  expect(errors.map(error => requestedErrors.has(error))).toEqual([false, true, true]);
});
