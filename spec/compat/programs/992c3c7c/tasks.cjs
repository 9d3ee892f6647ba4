// Uses what this release added to pools, and declares tasks in CommonJS.
const { appendFileSync, readFileSync } = require("node:fs");
const { actor, onWorkerStop, Pool, task } = require("plasmid-store/tasks");

const say = (what, value) => console.log(`${what}: ${JSON.stringify(value)}`);
const buffered = [];
const log = task(module, "log", line => buffered.push(line));
const Tally = actor(
  module,
  "Tally",
  class {
    total = 0;
    add(by) {
      this.total += by;
      return this.total;
    }
  },
);
onWorkerStop(async () => appendFileSync("log.txt", buffered.map(line => `${line}\n`).join("")));

async function main() {
  const pool = await Pool.open("tasks", { workers: 1, capacity: "16MiB", lifetime: "last-close", polling: false });
  say("run", await pool.run(log, "first"));
  const tally = await Tally.create();
  say("actor", [await tally.add(1), await tally.add(2)]);
  log.submit("second");
  await pool.close({ drain: true, timeoutMs: "1m" });
  say("flushed", readFileSync("log.txt", "utf8").trim().split("\n").sort());
}

if (require.main === module) main();
