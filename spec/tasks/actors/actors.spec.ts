import { afterAll, beforeAll, expect, test } from "bun:test";
import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import type { ObjectRef } from "../../../src/index.ts";
import { ActorDiedError, Pool, TaskCancelledError, TaskError } from "../../../src/tasks/index.ts";
import { cleanUpAfterEach, directory } from "../../store/fresh.ts";
import { temporaryFolder } from "../../support/program.ts";
import { ownTimeouts } from "../../support/timeouts.ts";
import { add, Counter, makeOwner, Recorder, record, useActor } from "../defined.ts";

cleanUpAfterEach();

let pool: Pool;
beforeAll(async () => {
  pool = await Pool.open("actors", { workers: 1, capacity: "16MiB", lifetime: "last-close", directory });
});
afterAll(() => pool.close());

const errorOf = (ref: ObjectRef) => pool.get(ref).catch(error => error);
const isAlive = (pid: number) => existsSync(`/proc/${pid}`);

test("an actor keeps its state between calls", async () => {
  await using counter = await Counter.create({ args: [5] });
  expect(await counter.add(1)).toBe(6);
  expect(await pool.get(counter.call.add(2))).toBe(8);
});

test("a method can have the name `call`", async () => {
  await using counter = await Counter.create({ args: [5] });
  expect(await counter.call(1)).toBe(6);
  expect(await pool.get(counter.call.call(2))).toBe(7);
});

test("the calls of a caller run in order", async () => {
  await using counter = await Counter.create();
  const refs = Array.from({ length: 10 }, () => counter.call.slowly(1));
  expect(await pool.store.get(refs)).toEqual([1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
});

test("calls wait for space for their arguments, and stay in order", async () => {
  const numbers = Array.from({ length: 12 }, (_, i) => i);
  await using own = await Recorder.create();
  expect(await record.run(own)).toEqual(numbers);
  await using ofTask = await Recorder.create();
  expect(await pool.get(record.submit(ofTask))).toEqual(numbers);
}, 60_000);

test("cancel() drops calls that have not begun, signals a running one, and keeps the actor", async () => {
  using folder = temporaryFolder("cancel");
  const file = join(folder.path, "begun");
  await using counter = await Counter.create({ restarts: 1 });
  const unsent = counter.call.add(1);
  pool.cancel(unsent);
  const [running, waiting] = [
    counter.call.listen(file),
    counter.call.add(pool.store.internals.pending.promise() as ObjectRef<number>),
  ];
  while (!existsSync(file)) await Bun.sleep(2);
  for (const ref of [running, running, waiting]) pool.cancel(ref);
  for (const ref of [unsent, running, waiting]) expect(await errorOf(ref)).toBeInstanceOf(TaskCancelledError);
  expect(await counter.restarted()).toBe(false);
});

test("a cancelled call queued behind a busy one never runs, even after the death of an actor", async () => {
  using folder = temporaryFolder("cancel");
  const file = join(folder.path, "begun");
  await using counter = await Counter.create({ restarts: 1 });
  const pid = await counter.pid();
  for (const release of [() => rmSync(file), () => process.kill(pid, "SIGKILL")]) {
    rmSync(file, { force: true });
    const [, behind, last] = [counter.call.block(file), counter.call.add(1), counter.call.add(0)];
    while (!existsSync(file)) await Bun.sleep(2);
    pool.cancel(behind);
    await Bun.sleep(1);
    release();
    expect(await errorOf(behind)).toBeInstanceOf(TaskCancelledError);
    expect(await pool.get(last)).toBe(0);
  }
});

test("create() rejects if the constructor throws", async () => {
  await expect(Counter.create({ args: [-1] })).rejects.toThrow(TaskError);
});

test("tasks can call actors that they receive or look up", async () => {
  await using shared = await Counter.create({ name: "shared" });
  expect(await pool.get(useActor.submit(shared))).toEqual([10, 110]);
});

test("the death of an actor fails its running call, and the actor restarts if allowed", async () => {
  await using counter = await Counter.create({ restarts: 1, args: [3] });
  const dead = counter.call.die();
  const behind = counter.call.add(1);
  await expect(pool.get(dead)).rejects.toThrow(ActorDiedError);
  expect(await pool.get(behind)).toBe(4);
  expect(await counter.restarted()).toBe(true);
  await expect(counter.die()).rejects.toThrow(ActorDiedError);
  await counter.die().catch(() => undefined);
  await expect(counter.add(1)).rejects.toThrow(ActorDiedError);
});

test("every later call reports why its actor has ended", async () => {
  const counter = await Counter.create();
  await counter.die().catch(() => undefined);
  const why = /"Counter.add" is gone: process \d+ died: SIGKILL/;
  await expect(counter.add(1)).rejects.toThrow(why);
  // By then the host has forgotten the actor.
  await Bun.sleep(600);
  await expect(counter.add(1)).rejects.toThrow(why);
});

test("a call fails after its actor's `using` block has exited", async () => {
  const counter = await Counter.create();
  await counter[Symbol.asyncDispose]();
  await expect(counter.add(1)).rejects.toThrow(/"Counter.add" is gone: it was disposed, /);
});

test("a disposed actor fails an endless call", async () => {
  const counter = await Counter.create();
  const endless = counter.wait().catch(error => error.message);
  using _ = ownTimeouts({ closeMs: 20 });
  await expect(counter[Symbol.asyncDispose]()).rejects.toMatchObject({ count: 1 });
  expect(await endless).toContain('"Counter.wait" is gone: ');
});

test("actors stop when their last proxy is released, even one in an argument or a result", async () => {
  const use = async () => {
    const { owner, pids } = await pool.get(makeOwner.submit());
    expect(await owner.add(2)).toBe(2);
    return pids;
  };
  const pids = await use();
  while (pids.some(isAlive)) {
    // Other calls overwrite the remains of earlier calls on the stack.
    expect(await pool.get(add.submit(1, 2))).toBe(3);
    Bun.gc(true);
    await Bun.sleep(50);
  }
}, 60_000);

test("an actor can be converted to a string", async () => {
  await using counter = await Counter.create();
  expect(`${counter}`).toMatch(/^actor \d+$/);
  expect(await counter.add(1)).toBe(1);
});

test("the store of a pool has space for many actors", () => {
  expect(pool.store.stats().maxClients).toBe(256);
});
