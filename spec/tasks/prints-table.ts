/** A program whose task prints several lines at once, and a warning. */
import { Pool, task } from "../../src/tasks/index.ts";

const print = task(import.meta, "print", async () => {
  console.table([{ a: 1 }]);
  console.log("one\ntwo");
  process.emitWarning("three");
  await new Promise(setImmediate);
});

if (import.meta.main) {
  const [name, directory] = process.argv.slice(2) as [string, string];
  await using pool = await Pool.open(name, { workers: 1, capacity: "16MiB", lifetime: "last-close", directory });
  await pool.get(print.submit());
}
