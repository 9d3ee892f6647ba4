/** A program that uses the tasks of a server: `client.ts DIRECTORY WORK`. */
import { Pool } from "../../src/tasks/index.ts";
import { Counter, fill, Owner, patiently, stubborn } from "./defined.ts";

if (import.meta.main) {
  const [directory, work] = process.argv.slice(2) as [string, string];
  const pool =
    work === "arguments in its own pool"
      ? await Pool.open("main", { directory, workers: 1 })
      : await Pool.connect("main", { directory, ...(work === "outage" && { reconnectTimeout: 100 }) });
  if (work === "actors") {
    const kept = await Counter.create({ name: "kept", detached: true });
    await kept.add(10);
    await Counter.create({ name: "passing" });
    const owner = await Owner.create({ args: [await Counter.create({ args: [7] })] });
    await owner.make("inner");
    pool.store.put(owner, { name: "handed-on", pin: true });
    (await Counter.create()).call.wait();
    console.log("made");
    await pool.close({ drain: false });
  } else if (work === "outage") {
    await pool.run(patiently, 60_000).catch(error => console.log(error.name));
  } else if (work.startsWith("arguments")) {
    const list = () => [new Uint8Array(1_000_000), pool.store.put(new Uint8Array(1_000_000))];
    const refs = [1, 2, 3, 4].map(() => stubborn.submit(...(list() as [])));
    await Bun.sleep(300);
    console.log("running");
    await pool.store.get(refs);
  } else if (work === "result") {
    const result = fill.submit(100_000, 7);
    await pool.store.wait([result]);
    console.log(String(result));
    await Bun.sleep(60_000);
    await pool.get(result);
  } else {
    const refs = [1, 2, 3, 4].map(() => stubborn.submit());
    await Bun.sleep(300);
    console.log("running");
    await pool.store.get(refs);
  }
}
