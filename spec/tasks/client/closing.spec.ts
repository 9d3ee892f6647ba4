/** The end of a pool or a server aborts the signals of running calls, and lets them clean up. */
import { expect, test } from "bun:test";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { Pool } from "../../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../../server/serve.ts";
import { cleanUpAfterEach, directory, freshName } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { linesOf } from "../actor-classes.ts";
import { Cleaner, cleans, cleansStream } from "../closing-tasks.ts";

cleanUpAfterEach();

const CASES = [0, 1].flatMap(workers => [false, true].map(hasHook => ({ workers, hasHook })));

for (const kind of ["task", "actor call"])
  test.each(CASES)(`closing a pool aborts a running ${kind}: %j`, async ({ workers, hasHook }) => {
    using folder = temporaryFolder("closing");
    const log = join(folder.path, "log");
    await using pool = await Pool.open(freshName(), { workers, capacity: "4MiB", lifetime: "last-close", directory });
    const cleaner = kind === "task" ? undefined : await Cleaner.create();
    const outcome = (cleaner?.work(log, hasHook) ?? pool.run(cleans, log, hasHook)).catch(() => "failed");
    await until(() => existsSync(log));
    await pool.close({ drain: true, timeout: 0 });
    expect(linesOf(log)).toEqual(["started", "cleaned", ...(hasHook ? ["hook"] : [])]);
    expect(await outcome).toBe("failed");
  });

test("a server that stops aborts its tasks, and leaves their results to its successor", async () => {
  using folder = new TestFolder();
  const logs = ["plain", "hook", "stream"].map(name => join(folder.path, name)) as [string, string, string];
  const args = ["--capacity", "16MiB", "--workers", "3", "--modules", join(root, "spec", "tasks")];
  await using server = await ServeProcess.start(folder.path, [...args, "--shutdown-timeout", "0"]);
  await using pool = await Pool.connect("main", { directory: folder.path });
  const results = [
    pool.run(cleans, logs[0]),
    pool.run(cleans, logs[1], true),
    Array.fromAsync(cleansStream.submit(logs[2]), ref => pool.get(ref)),
  ];
  await until(() => logs.every(existsSync));
  server.child.kill("SIGTERM");
  await server.child.exited;
  expect(logs.map(log => linesOf(log).join())).toEqual(["started,cleaned", "started,cleaned,hook", "started,cleaned"]);
  await using _next = await ServeProcess.start(folder.path, args);
  expect(await Promise.all(results)).toEqual(["whole", "whole", ["whole"]]);
}, 60_000);
