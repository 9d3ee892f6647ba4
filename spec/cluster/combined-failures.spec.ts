/** A node's death or restart, together with a second event. */

import { describe, expect, setDefaultTimeout, test } from "bun:test";
import { rmSync, writeFileSync } from "node:fs";
import { ObjectLostError, Store } from "../../src/index.ts";
import { Pool } from "../../src/tasks/index.ts";
import { withoutDirectory } from "../support/directory.ts";
import { until } from "../support/until.ts";
import { Counter } from "../tasks/defined.ts";
import { evictUnreferenced, failureOf, PATIENT, pinsOf } from "./cluster.ts";
import { drainRequest, drainResult, has, retire } from "./drain.ts";
import { Scene, TIMEOUTS, WORKER } from "./lineage-scene.ts";
import { step, stepOnce } from "./lineage-tasks.ts";

setDefaultTimeout(120_000);

describe.skipIf(withoutDirectory)("a node", () => {
  test("that is dead but still listed delays gets and getOrCreate, however Redis restarts prolong that", async () => {
    await using scene = new Scene({ ...TIMEOUTS, fetchSilenceMs: 5000 });
    const [, victim] = await scene.start(WORKER, WORKER);
    const { pool, cluster } = scene;
    const ref = step.with({ pool, near: scene.putOn(victim!) }).submit(scene.note("lost"));
    {
      await using there = await Pool.connect("main", { directory: victim!.folder.path });
      await Counter.create({ pool: there, name: "counter", args: [1], detached: true });
    }
    await scene.untilIdle();
    await victim!.kill();
    const results = Promise.all([pool.get(ref), Counter.getOrCreate({ pool, name: "counter", args: [2] })]);
    // Each restart gives the node its whole timeout again. Together they outlast a fetch's limit for silence.
    for (let i = 0; i < 2; i++) {
      await Promise.race([results, Bun.sleep(0.75 * TIMEOUTS.nodeLifeMs)]);
      await cluster.directory.kill();
      await cluster.directory.start();
    }
    const [block, counter] = await results;
    expect([block[0], await counter.add(0)]).toEqual([1, 2]);
  });

  test("that returns after it was given up delivers the result that could not be recomputed", async () => {
    await using scene = new Scene();
    const [, victim] = await scene.start(WORKER, WORKER);
    const { pool } = scene;
    const ref = stepOnce.with({ pool, near: scene.putOn(victim!) }).submit(scene.note("once"));
    await scene.untilIdle();
    await until(() => pinsOf(victim!, String(ref)) === 1);
    await victim!.kill();
    const { error } = await failureOf(pool.get(ref));
    expect([error instanceof ObjectLostError, String(error)]).toEqual([
      true,
      expect.stringContaining("not idempotent"),
    ]);
    await victim!.start();
    await until(async () => (await pool.get(ref).catch(() => undefined))?.[0] === 1);
    expect(scene.runsOf("once")).toBe(1);
  });

  test("that restarts while a task's owner is away keeps the result for it", async () => {
    await using scene = new Scene(PATIENT);
    const [owner, runner] = await scene.start([...WORKER, "--shutdown-timeout", "0"], WORKER);
    const { pool } = scene;
    const gate = `${scene.folder.path}/gate`;
    writeFileSync(gate, "");
    const ref = stepOnce.with({ pool, near: scene.putOn(runner!) }).submit({ ...scene.note("once"), gate });
    await until(() => scene.runsOf("once") === 1);
    await owner!.stop();
    rmSync(gate);
    await runner!.stop();
    evictUnreferenced(runner!);
    await Promise.all([runner!.start(), owner!.start()]);
    expect([(await pool.get(ref))[0], scene.runsOf("once")]).toEqual([1, 1]);
  });

  test("whose store is destroyed leaves the cluster at once, and stops on SIGTERM", async () => {
    await using scene = new Scene(PATIENT);
    const [, victim] = await scene.start(WORKER, WORKER);
    const { pool } = scene;
    const gate = `${scene.folder.path}/gate`;
    writeFileSync(gate, "");
    const there = step.with({ pool, near: scene.putOn(victim!) });
    const refs = [there.submit(scene.note("finished")), there.submit({ ...scene.note("running"), gate })];
    await until(() => scene.runsOf("running") === 1);
    Store.destroy("main", { directory: victim!.folder.path });
    await victim!.server.logged("store destroyed");
    rmSync(gate);
    expect((await pool.store.get(refs)).map(block => block[0])).toEqual([1, 1]);
    await victim!.stop();
    await victim!.server.logged(" stopped");
    expect(victim!.server.child.exitCode).toBe(0);
    expect(victim!.server.log.split("\n").length).toBeLessThan(12);
  });

  test("that is drained leaves for good, although a silent node holds up its last check", async () => {
    await using scene = new Scene(PATIENT);
    const [owner, drained, other] = await scene.start(WORKER, ["--shutdown-timeout", "0.1"], []);
    await drainRequest(drained!, "POST");
    expect((await drainResult(drained!)).state).toBe("drained");
    await other!.stop();
    await drained!.stop();
    await until(async () => (await owner!.connection.nodes()).length === 2);
  });

  test("that is drained hands over its copy of an object whose home has died", async () => {
    await using scene = new Scene();
    const [owner, home, holder] = await scene.start(WORKER, WORKER, WORKER);
    const ref = scene.putOn(home!, 7);
    const copy = holder!.store.parse(String(ref));
    await holder!.store.get(copy);
    await home!.kill();
    await holder!.server.logged("node died");
    expect(has(owner!, String(ref))).toBe(false);
    expect((await retire(holder!)).movedObjects).toBe(1);
    expect((await scene.pool.get(ref))[0]).toBe(7);
  });
});
