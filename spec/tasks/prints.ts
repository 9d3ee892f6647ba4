/** A program whose task prints more than its reader reads. */
import { Pool, task } from "../../src/tasks/index.ts";

const print = task(import.meta, "print", (lines: number) => {
  for (let i = 0; i < lines; i++) console.log(i);
  return lines;
});

if (import.meta.main) {
  const [name, directory, lines] = process.argv.slice(2) as [string, string, string];
  await using pool = await Pool.open(name, { workers: 1, capacity: "16MiB", lifetime: "last-close", directory });
  console.error(await pool.get(print.submit(Number(lines))));
}
