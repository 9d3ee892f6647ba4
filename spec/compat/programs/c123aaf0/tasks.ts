// Uses a pool of its own: tasks, streams, actors and their errors.
import type { PlasmidError } from "plasmid-store";
import {
  Actor,
  actor,
  inspectSerializability,
  Pool,
  PoolClient,
  RefStream,
  Task,
  task,
  taskContext,
} from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);
const keys = (what: string, value: object) => console.log(`keys ${what}: ${Object.keys(value).sort().join(" ")}`);
const failure = (work: Promise<unknown>) =>
  work.catch((error: PlasmidError) => [error.name, error.code, (error.cause as Error)?.name]);

const add = task(import.meta, "add", (a: number, b: number) => a + b, { retries: 1, idempotent: true, cpus: 1 });
const double = task(import.meta, "double", (x: number) => Pool.current.get(add.submit(x, x)));
const split = task(import.meta, "split", (): [string | undefined, number] => [taskContext()?.task, 2], { returns: 2 });
const count = task(import.meta, "count", function* (to: number) {
  for (let i = 1; i <= to; i++) yield i;
});
const fail = task(import.meta, "fail", (): number => {
  throw new RangeError("no");
});
const Tally = actor(
  import.meta,
  "Tally",
  class {
    constructor(private total: number) {}
    add(by: number): number {
      this.total += by;
      return this.total;
    }
  },
);

if (import.meta.main) {
  const options = { workers: 1, queue: 100, resources: { gpu: 1 }, maxTasksPerWorker: 1000, progress: false };
  const pool = await Pool.open("tasks", { ...options, capacity: "16MiB", lifetime: "last-close" });
  say("classes", [
    pool instanceof PoolClient,
    add instanceof Task,
    Tally instanceof Actor,
    pool.workers,
    add.name,
    add.run(1, 1),
  ]);
  say("submit", await pool.get(add.submit(add.submit(1, 2), pool.store.put(3))));
  say("with", await pool.get(await add.with({ pool, timeoutMs: 60_000, resources: { gpu: 1 } }).submitAsync(1, 1)));
  say("map", await pool.map(double, [1, 2, 3], { chunk: 2 }));
  say("returns", await pool.store.get(split.submit()));
  const stream = count.submit(3);
  say("stream", [
    stream instanceof RefStream,
    await pool.store.get(await Array.fromAsync(stream)),
    await pool.get(stream.done),
  ]);
  for await (const ref of pool.asCompleted([add.submit(2, 2)])) say("asCompleted", await pool.get(ref));
  say("thrown", await failure(pool.get(fail.submit())));
  const unwanted = add.submit(1, 1);
  pool.cancel(unwanted);
  say("cancelled", await failure(pool.get(unwanted)));
  {
    await using tally = await Tally.create({ args: [10], name: "tally", restarts: 1, concurrency: 1 });
    say("actor", [await tally.add(1), await pool.get(tally.call.add(2)), await (await Tally.lookup("tally")).add(3)]);
  }
  keys("progress", pool.progress());
  keys("trace", pool.trace()[0]!);
  say("serializable", inspectSerializability({ a: 1 }, { stream: null }).ok);
  await pool.close();
}
