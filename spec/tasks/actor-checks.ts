/** The tests of deadlocks and progress, which run on each kind of pool and on each route through a cluster. */
import { expect, test } from "bun:test";
import { DeadlockError } from "../../src/index.ts";
import type { ActorOptions, ActorProxy, ConnectedPool, Pool, Progress } from "../../src/tasks/index.ts";
import { until } from "../support/until.ts";
import { Cycler, type Cyclic } from "./cyclic-actors.ts";
import { errorOf } from "./pool-kinds.ts";

export type CreateCycler = (options?: ActorOptions<[]>) => Promise<ActorProxy<Cyclic>>;

export function testDeadlocks(create: CreateCycler, createOther = create): void {
  test("the call that closes a cycle of actors throws DeadlockError, and they go on", async () => {
    await using a = await create();
    await using b = await createOther();
    const { cause } = await errorOf(a.awaits([b, a]));
    expect(cause).toBeInstanceOf(DeadlockError);
    expect(cause.message).toContain(
      '"Cycler.awaits" waits for "Cycler.awaits", which waits for "Cycler.ping", which is queued behind "Cycler.awaits"',
    );
    expect([await a.recovers(a), await a.pings(), await a.awaits([b])]).toEqual(["DeadlockError", 0, "pong"]);

    await using barrier = await Cycler.create({ concurrency: 2 });
    const crossing = Promise.allSettled([a.awaitsAfter(barrier, b), b.awaitsAfter(barrier, a)]);
    const errors = (await crossing).flatMap(each => (each.status === "rejected" ? [each.reason.cause.name] : []));
    expect(new Set(errors)).toEqual(new Set(["DeadlockError"]));
  }, 60_000);
}

export function testProgress(pool: () => Pool | ConnectedPool, create: CreateCycler, isQueuedHere = true): void {
  test("progress counts actor calls", async () => {
    await using actor = await create();
    await using other = await create();
    await until(() => pool().progress().running + pool().progress().waiting === 0);
    const before = pool().progress();
    const reaches = (expected: Progress) =>
      until(() => {
        const { waiting, running, done, failed } = pool().progress();
        return Bun.deepEquals({ waiting, running, done: done - before.done, failed: failed - before.failed }, expected);
      });
    await actor.ping();
    await errorOf(actor.fails());
    await reaches({ waiting: 0, running: 0, done: 2, failed: 1 });
    const [running, cancelled, queued] = [actor.count(), actor.call.ping(), actor.ping()];
    await reaches({ ...(isQueuedHere ? { waiting: 2, running: 1 } : { waiting: 0, running: 3 }), done: 2, failed: 1 });
    pool().cancel(cancelled);
    await errorOf(pool().get(cancelled));
    for await (const _ of running) break;
    await queued;
    await other[Symbol.asyncDispose]();
    await errorOf(other.ping());
    await reaches({ waiting: 0, running: 0, done: 6, failed: 3 });
  }, 60_000);
}
