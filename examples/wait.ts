// Continue as soon as two of three producers have finished.
// Run: node examples/wait.ts
import { setTimeout } from "node:timers/promises";
import { Store } from "plasmid-store";
import { isPart, startPart } from "./support/start-part.ts";

/** Runs one producer in its own process. */
export async function run(name: string, animal: string, ms: string): Promise<void> {
  using store = Store.open(name);
  await setTimeout(Number(ms));
  store.put(`${animal} took ${ms} ms`, { name: animal });
}

if (!isPart) {
  using store = Store.open("wait", { capacity: "16MiB", lifetime: "last-close" });
  const speeds = { hare: 100, fox: 200, tortoise: 2000 };
  const producers = Object.entries(speeds).map(([animal, ms]) => startPart(store, import.meta, run, animal, `${ms}`));
  // wait() accepts names or refs, even of objects that don't exist yet. It doesn't poll: sealing wakes the waiters.
  const { ready, pending } = await store.wait(Object.keys(speeds), { count: 2 });
  console.log("ready:", await store.get<string>(ready));
  console.log("pending:", pending);
  // get() also waits, optionally with a timeout.
  const late = await store.get<string>(pending, { timeout: 50 }).catch(error => error.code);
  console.log("the last one, within 50 ms:", late);
  await Promise.all(producers);
}
