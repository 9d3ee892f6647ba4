// Uses what this release added to pools, tasks and actors.
import { actor, isWorker, Pool, task, taskContext } from "plasmid-store/tasks";

const say = (what: string, value: unknown) => console.log(`${what}: ${JSON.stringify(value)}`);

const flaky = task(
  import.meta,
  "flaky",
  () => {
    const { attempt, resources } = taskContext()!;
    if (attempt === 1) throw new RangeError("not yet");
    return { isWorker, attempt, resources };
  },
  { retries: 1, retryDelay: "1ms", retryOn: () => true, resources: { gpu: 1 } },
);
const double = task(import.meta, "double", (x: number) => 2 * x);
const Model = actor(
  import.meta,
  "Model",
  class {
    units() {
      return taskContext()!.resources;
    }
    untilAborted() {
      return new Promise(resolve => taskContext()!.signal.addEventListener("abort", () => resolve("aborted")));
    }
  },
);

if (!isWorker) {
  const pool = await Pool.open("tasks", {
    workers: { min: 1, max: 1, idle: "1m" },
    maxProcesses: 2,
    resources: { gpu: 2 },
    capacity: "16MiB",
    lifetime: "last-close",
    lockTimeout: "1m",
    fullTimeout: "1s",
  });
  const model = await Model.create({ cpus: 0, resources: { gpu: 1 }, restarts: Infinity });
  say("actor", await model.units());
  say("task", await pool.run(flaky.with({ timeout: "1m" })));
  say("map", await pool.map(double, [1, 2], { timeout: "1m" }));
  const call = model.with({ timeout: 1 }).untilAborted();
  say("timeout", await call.catch(error => error.name));
  await pool.close({ drain: true, timeout: "1m" });
}
