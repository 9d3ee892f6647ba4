/** The tests of deadlocks and progress, which run on each kind of pool and on each route through a cluster. */
import { expect, test } from "bun:test";
import type { ActorOptions, ActorProxy, ConnectedPool, Pool, Progress } from "../../src/tasks/index.ts";
import { until } from "../support/until.ts";
import type { Cyclic, Relay } from "./cyclic-actors.ts";
import { errorOf } from "./pool-kinds.ts";

export type CreateCycler = (options?: ActorOptions<[]>) => Promise<ActorProxy<Cyclic>>;

/** Collects the cycles that pools warn of. */
export function watchCycles(): string[] & Disposable {
  const cycles: string[] = [];
  const listener = ({ message }: Error) =>
    cycles.push(...(/may be deadlocked: (.*?)\. Make/.exec(message)?.slice(1) ?? []));
  process.on("warning", listener);
  return Object.defineProperty(cycles, Symbol.dispose, { value: () => process.off("warning", listener) }) as never;
}

/** A pool warns once of each cycle, so each test in it needs another `method`. */
export function testDeadlocks(method: Relay, create: CreateCycler, createOther = create): void {
  test("a warning names a cycle of actors, which go on once it is cancelled", async () => {
    using cycles = watchCycles();
    await using a = await create();
    await using b = await createOther();
    const controller = new AbortController();
    const error = errorOf(a.with({ signal: controller.signal })[method]([b, a]));
    const name = `"Cycler.${method}"`;
    await until(() =>
      cycles.includes(`${name} waits for ${name}, which waits for "Cycler.ping", which is queued behind ${name}`),
    );
    controller.abort();
    expect([(await error).name, await a[method]([b])]).toEqual(["TaskCancelledError", "pong"]);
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
    await reaches({ waiting: 0, running: 0, done: 6, failed: 1 });
  }, 60_000);
}
